"""All services of compose.yaml. The store keeps lines in a file; the web service adds and shows them."""
import json
import os
import signal
import sys
import time
import urllib.request
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer


def call(url, body=None):
    with urllib.request.urlopen(url, body, timeout=5) as answer:
        return answer.read().decode()


class Server(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def answer(self, text):
        self.send_response(200)
        self.send_header("Content-Length", str(len(text.encode())))
        self.end_headers()
        self.wfile.write(text.encode())

    def body(self):
        return self.rfile.read(int(self.headers.get("Content-Length", 0)))

    def log_message(self, *_):
        pass


class Store(Server):
    def do_GET(self):
        self.answer(open("/data/lines", encoding="utf8").read())

    def do_POST(self):
        with open("/data/lines", "a", encoding="utf8") as file:
            file.write(self.body().decode() + "\n")
        self.answer("saved")


class Web(Server):
    def do_GET(self):
        if self.path == "/environment":
            self.answer(json.dumps(dict(os.environ)))
        elif self.path == "/lines":
            self.answer(call(os.environ["STORE"]))
        else:
            self.answer(os.environ["RELEASE"])

    def do_POST(self):
        self.answer(call(os.environ["STORE"], self.body()))


def serve(handler, port):
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(0))
    ThreadingHTTPServer(("", port), handler).serve_forever()


role = sys.argv[1]
if role == "store":
    open("/data/lines", "a", encoding="utf8").close()
    serve(Store, 9000)
elif role == "web":
    print("web starts")
    serve(Web, 8000)
elif role == "healthy":
    call("http://127.0.0.1:9000")
elif role == "migration":
    call(os.environ["STORE"], b"migration")
elif role == "worker":
    # The worker exits with an error if it starts before the web service.
    print("worker sees release", call(os.environ["WEB"]))
    while True:
        time.sleep(1)
