"""The job type that the web app, the schedule and the worker share."""

from typing import TypedDict

from millrace import JobType


class Export(TypedDict):
    dataset: str
    outage: bool


export = JobType[Export, str]("export", max_attempts=5, backoff=(3, 60))
