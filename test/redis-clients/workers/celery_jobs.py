"""Celery with its default settings. test/system/queues/workers.ts describes how it is run."""

import os
import sys

import celery

app = celery.Celery("celery_jobs", broker=os.environ["REDIS_URL"])
app.conf.task_default_queue = os.environ.get("CELERY_QUEUE", "celery")
if "VISIBILITY_SECONDS" in os.environ:
    app.conf.broker_transport_options = {
        "visibility_timeout": int(os.environ["VISIBILITY_SECONDS"]),
        # By default it looks for such tasks every 100 s, and a kill can leave its lock for 300 s.
        "unacked_restore_throttle": 1,
        "unacked_mutex_expire": 10,
    }


@app.task(name="note")
def note(job):
    print(f"ran {job}", flush=True)


if __name__ == "__main__":
    for line in sys.stdin:
        try:
            note.delay(line.strip())
            print("added", flush=True)
        except Exception as error:
            print(f"refused {error!r}", flush=True)
