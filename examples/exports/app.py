"""The web app: adds and cancels exports, and serves the page and the reports. It has no login."""

import json
import re
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import parse_qsl

from millrace import Queue

from config import DATASETS, HERE, PORT, REPORTS, URL
from job_types import export
from tokens import follow_url

JOB_ID = r"[0-9]{1,20}-[0-9]{1,20}"

queue = Queue("exports", url=URL)


class Handler(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        path, _, _ = self.path.partition("?")
        if path == "/":
            self.send("text/html", (HERE / "page.html").read_bytes())
        elif match := re.fullmatch(rf"/exports/({JOB_ID})", path):
            self.send_json({"follow": follow_url(match[1])})
        elif match := re.fullmatch(rf"/reports/({JOB_ID}\.csv)", path):  # admits no other directory
            self.download(match[1])
        else:
            self.send_error(404)

    def do_POST(self) -> None:
        path, _, query = self.path.partition("?")
        if self.headers.get("Sec-Fetch-Site", "same-origin") != "same-origin":
            self.send_error(403, "Cross-origin request")
        elif path == "/exports":
            self.add(dict(parse_qsl(query)))
        elif match := re.fullmatch(rf"/exports/({JOB_ID})/cancel", path):
            self.cancel(match[1])
        else:
            self.send_error(404)

    def add(self, form: dict[str, str]) -> None:
        if form.get("dataset") not in DATASETS:
            self.send_error(400, "Unknown dataset")
            return
        job_id = export.add(queue, {"dataset": form["dataset"], "outage": "outage" in form})
        self.send_json({"id": job_id})

    def cancel(self, job_id: str) -> None:
        cancelled = queue.abort(job_id)
        self.send_json({"cancelled": cancelled})

    def download(self, name: str) -> None:
        try:
            self.send("text/csv", (REPORTS / name).read_bytes())
        except FileNotFoundError:
            self.send_error(404)

    def send_json(self, value: object) -> None:
        self.send("application/json", json.dumps(value).encode())

    def send(self, content_type: str, body: bytes) -> None:
        self.send_response(200)
        self.send_header("Content-Type", f"{content_type}; charset=utf-8")
        self.send_header("Content-Length", str(len(body)))
        self.send_header("Cache-Control", "no-store")
        self.end_headers()
        self.wfile.write(body)


if __name__ == "__main__":
    server = ThreadingHTTPServer(("127.0.0.1", PORT), Handler)
    print(f"Open http://127.0.0.1:{server.server_port}", flush=True)
    server.serve_forever()
