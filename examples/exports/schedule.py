"""Schedules a recurring sales report. Running it again does not add a second schedule."""

from millrace import Queue

from config import URL

queue = Queue("exports", url=URL)
queue.add({"dataset": "sales"}, id="sales-report", cron="* * * * *", time_zone="Europe/Berlin")
queue.close()
