"""Settings of the export service. docs/build/tutorial.md explains how to run it."""

import os
from pathlib import Path

URL = os.environ.get("EXPORTS_REDIS_URL", "redis://127.0.0.1:6379")
API = os.environ.get("EXPORTS_API_URL", "http://127.0.0.1:8379")  # as the browser reaches it
PORT = int(os.environ.get("EXPORTS_PORT", "3000"))
ROW_SECONDS = float(os.environ.get("EXPORTS_ROW_SECONDS", "0.5"))  # slow enough to watch

HERE = Path(__file__).parent
REPORTS = HERE / "reports"
# Users choose a name, never a path.
DATASETS = {
    "sales": HERE / "data/sales.csv",
    "refunds": HERE / "data/refunds.csv",
}
