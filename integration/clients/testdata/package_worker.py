"""A producer and a worker on the Python package, for TestWorkersInOtherLanguagesGoOn."""

from millrace import Queue, Retention, Worker

url = "redis://127.0.0.1:6379"


def send(job):  # or async def; raise to retry
    print("{task} {to}".format_map(job.fields), flush=True)


Queue("jobs", url=url).add({"task": "mail", "to": "eve"})
Worker("jobs", send, url=url, group="crew", concurrency=10, max_attempts=5, retention=Retention(max_age=86400)).run()
