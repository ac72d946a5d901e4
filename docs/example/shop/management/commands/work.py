import hashlib
import signal
import sys
import time

from django.core.management.base import BaseCommand

from shop.models import Upload


class Command(BaseCommand):
    help = "Computes the checksums of new uploads."

    def handle(self, *args, **options):
        # An interrupted upload keeps its empty checksum, so the next worker takes it.
        signal.signal(signal.SIGTERM, lambda *_: sys.exit())
        while True:
            for upload in Upload.objects.filter(checksum=""):
                with upload.file.open() as file:
                    upload.checksum = hashlib.file_digest(file, "sha256").hexdigest()
                upload.save(update_fields=["checksum"])
            time.sleep(1)
