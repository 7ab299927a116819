"""The steps of a workflow that a program has built."""

from collections import Counter
from collections.abc import Iterable
from dataclasses import dataclass

from ._checks import check
from ._workflow_names import Origin, step_name

MAX_DEPENDENCIES = 10_000
MAX_TOTAL_DEPENDENCIES = 200_000  # their transaction would keep the server from serving other clients


@dataclass(frozen=True, eq=False)
class Step:
    """A job of a workflow."""

    id: str
    """Identifies the job in result, job and abort."""


@dataclass(frozen=True)
class NewStep:
    name: str
    after: list[str]
    always: bool
    fields: dict[str, str]


class Draft:
    def __init__(self, origin: Origin, tenant: str | None) -> None:
        self.id = origin.workflow
        self.tenant = tenant
        """That of the job whose handler builds the steps."""
        self.steps: dict[Step, NewStep] = {}
        self._origin = origin
        self._counts: Counter[str] = Counter()
        self._dependencies = 0

    def append(self, type: str, fields: dict[str, str], after: Iterable[Step], always: bool) -> Step:
        names = self._names_of(after)

        step = Step(step_name(self._origin, type, self._counts[type]))
        self.steps[step] = NewStep(step.id, names, always, fields)
        self._counts[type] += 1
        self._dependencies += len(names)
        return step

    def _names_of(self, after: Iterable[Step]) -> list[str]:
        check(isinstance(after, Iterable), "after", "a list of steps", after)
        names = {}
        expected = f"a step of workflow {self.id!r}"
        for step in after:
            check(isinstance(step, Step) and step in self.steps, "each value of after", expected, step)
            names[step] = step.id

        if len(names) > MAX_DEPENDENCIES:
            raise ValueError(
                f"after has {len(names)} steps; the limit is {MAX_DEPENDENCIES}: "
                "let intermediate steps wait for parts of them"
            )
        if self._dependencies + len(names) > MAX_TOTAL_DEPENDENCIES:
            raise ValueError(
                f"workflow {self.id!r} would have more than {MAX_TOTAL_DEPENDENCIES} dependencies in all: "
                "add one step between the stages, which waits for the first, and for which the second waits"
            )
        return list(names.values())
