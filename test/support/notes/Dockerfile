FROM debian:trixie-slim
RUN apt-get update && apt-get install -y --no-install-recommends nodejs python3
RUN mkdir /uploads && chown 1234 /uploads
COPY app.py /app.py
ARG RELEASE
ENV RELEASE=$RELEASE
ENTRYPOINT ["python3", "-u", "/app.py"]
