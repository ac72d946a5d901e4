FROM debian:trixie-slim
RUN apt-get update && apt-get install -y --no-install-recommends gunicorn python3-django
WORKDIR /app
ENV DJANGO_SETTINGS_MODULE=settings
COPY . .
# gunicorn's default is one sync worker.
CMD ["gunicorn", "--bind=:8000", "--access-logfile=-", "django.core.wsgi:get_wsgi_application()"]
