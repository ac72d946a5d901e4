import time
from pathlib import Path

from django.http import HttpResponse
from django.urls import path


def export(request):
    time.sleep(15)
    return HttpResponse("exported")


urlpatterns = [
    path("", lambda request: HttpResponse("home")),
    path("export", export),
    path("version", lambda request: HttpResponse(Path("version").read_text())),
]
