"""The programs in the README."""

import re
import subprocess
import sys
from pathlib import Path

from fixtures import Case, url


class ReadmeTest(Case):
    def test_producer_prints_the_result_of_the_worker(self):
        text = (Path(__file__).resolve().parents[1] / "README.md").read_text(encoding="utf-8")
        worker, producer = re.findall(r"(?s)```python\n(.*?)```", re.sub(r'redis://[^"]+', url, text))
        self.assertTrue(url in worker and url in producer)
        with subprocess.Popen([sys.executable, "-Bc", worker]) as process:
            try:
                self.assertEqual(self.run_program(producer), ["Hello,", "Ann"])
            finally:
                process.terminate()
        self.assertEqual(process.returncode, 0)
