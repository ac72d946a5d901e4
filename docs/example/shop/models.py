from django.db import models


class Upload(models.Model):
    file = models.FileField()
    # Empty until the worker has read the file.
    checksum = models.CharField(max_length=64, blank=True)
