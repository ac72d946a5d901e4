# Like node:slim, the image has npm but no git. The test provides npm, because Debian's needs hundreds of packages.
FROM debian:trixie-slim
RUN apt-get update && apt-get install -y --no-install-recommends nodejs python3
ADD npm.tar /opt
RUN ln -s /opt/npm/bin/npm-cli.js /usr/bin/npm
WORKDIR /repo
COPY . .
RUN npm ci --no-audit
RUN npm run build --workspace apps/api
CMD ["node", "apps/api/dist/main.mjs"]
