"""Signs read tokens. Any JWT library with HS256 can replace sign."""

import base64
import hmac
import json
import os
import time

from config import API

KEY = os.environ["MILLRACE_HTTP_TOKEN_KEY"].encode()


def follow_url(job_id: str) -> str:
    job = {"stream": "exports", "group": "workers", "id": job_id}
    token = sign({"stream_jobs": [job], "exp": int(time.time()) + 3600})
    return f"{API}/v1/streams/exports/groups/workers/jobs/{job_id}/follow?token={token}"


def sign(claims: dict[str, object]) -> str:
    header = encode(b'{"alg":"HS256","typ":"JWT"}')
    payload = encode(json.dumps(claims).encode())
    signature = encode(hmac.digest(KEY, f"{header}.{payload}".encode(), "sha256"))
    return f"{header}.{payload}.{signature}"


def encode(raw: bytes) -> str:
    return base64.urlsafe_b64encode(raw).decode().rstrip("=")
