"""Schedules a recurring sales report. Running it again does not add a second schedule."""

from millrace import Queue

from config import URL
from job_types import Export, export

queue = Queue("exports", url=URL)
sales = Export(dataset="sales", outage=False)
export.add(queue, sales, id="sales-report", cron="* * * * *", time_zone="Europe/Berlin")
queue.close()
