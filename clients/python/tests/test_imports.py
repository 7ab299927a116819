"""The package's modules import each other in one direction, also for type checkers."""

import graphlib
import re
import unittest
from pathlib import Path

SOURCES = Path(__file__).resolve().parents[1] / "src/millrace"
IMPORT = re.compile(r"^ *from \.(\w+) import", re.MULTILINE)


class ImportsTest(unittest.TestCase):
    def test_imports_have_no_cycle(self) -> None:
        imports = {path.stem: IMPORT.findall(path.read_text(encoding="utf-8")) for path in SOURCES.glob("*.py")}
        self.assertIn("_queue", imports["__init__"])

        graphlib.TopologicalSorter(imports).prepare()  # its error lists the cycle
