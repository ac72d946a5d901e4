from django.views.generic import CreateView

from .models import Upload


class Home(CreateView):
    model = Upload
    fields = ["file"]
    template_name = "home.html"
    success_url = "/"

    def get_context_data(self, **context):
        return super().get_context_data(uploads=Upload.objects.order_by("-id")[:20], **context)
