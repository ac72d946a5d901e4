FROM debian:trixie-slim
RUN apt-get update && apt-get install -y --no-install-recommends python3-aiosmtpd
CMD ["python3", "-u", "-m", "aiosmtpd", "--nosetuid", "--listen=0.0.0.0:1025"]
