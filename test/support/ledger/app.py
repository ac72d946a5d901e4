"""Stores rows in SQLite. Like many small applications, it assumes that it runs only once, and numbers the rows itself."""

import fcntl
import json
import os
import signal
import socket
import sqlite3
import sys
import time
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path

VERSION = Path("/version").read_text().strip()
# With this variable, rows are committed only on shutdown, this long after the port has closed.
SAVE_SECONDS = float(os.environ.get("SAVE_SECONDS", 0))
FOLDER = Path("/data")

FOLDER.mkdir(exist_ok=True)
lock = open(FOLDER / "lock", "w")
try:
    fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
except BlockingIOError:
    (FOLDER / "overlap").touch()
if VERSION == "broken":
    sys.exit("this version is broken")

database = sqlite3.connect(FOLDER / "ledger.db")
database.execute("CREATE TABLE IF NOT EXISTS rows (id INTEGER PRIMARY KEY, text TEXT)")
(last_id,) = database.execute("SELECT COALESCE(MAX(id), 0) FROM rows").fetchone()


class Handler(BaseHTTPRequestHandler):
    timeout = 1

    def do_POST(self):
        global last_id
        last_id += 1
        database.execute("INSERT OR REPLACE INTO rows VALUES (?, ?)", (last_id, self.path[1:]))
        if not SAVE_SECONDS:
            database.commit()
        self.respond({"node": socket.gethostname()})

    def do_GET(self):
        rows = [text for (text,) in database.execute("SELECT text FROM rows")]
        hasOverlapped = (FOLDER / "overlap").exists()
        self.respond({"node": socket.gethostname(), "version": VERSION, "rows": rows, "hasOverlapped": hasOverlapped})

    def respond(self, content):
        body = json.dumps(content).encode()
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.send_header("Connection", "close")
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *args):
        pass


stop_signals = []
signal.signal(signal.SIGTERM, lambda number, frame: stop_signals.append(number))
server = HTTPServer(("", 8000), Handler)
server.timeout = 0.1
while not stop_signals:
    server.handle_request()
server.server_close()
time.sleep(SAVE_SECONDS)
database.commit()
