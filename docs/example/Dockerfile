FROM debian:trixie-slim
RUN apt-get update && apt-get install -y --no-install-recommends gunicorn python3-django python3-psycopg2 \
 && rm -rf /var/lib/apt/lists/*
RUN useradd app && install -d -o app /uploads
WORKDIR /app
ENV DJANGO_SETTINGS_MODULE=shop.settings PYTHONUNBUFFERED=1
COPY --chown=app shop shop
USER app
EXPOSE 8000
CMD ["gunicorn", "--bind", "0.0.0.0:8000", "--workers", "2", "shop.wsgi"]
