"""Runs start.sh, and then responds with the version. Returns 500 for the path in the file `broken`.

If the file `redirect` exists, the home page redirects to its content.
"""
import subprocess
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path


class Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        redirect = Path("redirect")
        if redirect.exists() and self.path.split("?")[0] == "/":
            self.send_response(302)
            self.send_header("Location", redirect.read_text())
            self.end_headers()
            return
        broken = Path("broken")
        self.send_response(500 if broken.exists() and broken.read_text() == self.path else 200)
        self.end_headers()
        self.wfile.write(Path("version").read_bytes())


if Path("start.sh").exists() and subprocess.call(["sh", "start.sh"]) != 0:
    raise SystemExit(1)
ThreadingHTTPServer(("", 8000), Handler).serve_forever()
