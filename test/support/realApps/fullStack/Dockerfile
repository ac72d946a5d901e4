FROM debian:trixie-slim
RUN apt-get update && apt-get install -y --no-install-recommends gunicorn python3-celery python3-django python3-psycopg2 python3-redis
RUN useradd -m app && install -d -o app /files
WORKDIR /app
ENV DJANGO_SETTINGS_MODULE=shop.settings PYTHONUNBUFFERED=1
COPY . .
USER app
EXPOSE 8000
CMD ["gunicorn", "-b", "0.0.0.0:8000", "-w", "2", "shop.wsgi"]
