import os

SECRET_KEY = "of a test"
DEBUG = False
ALLOWED_HOSTS = os.environ["ALLOWED_HOSTS"].split(",")
ADMINS = [("Owner", "owner@shop.test")]
EMAIL_HOST = "mail"
EMAIL_PORT = 1025
ROOT_URLCONF = "urls"
MIDDLEWARE = ["django.middleware.common.CommonMiddleware"]
