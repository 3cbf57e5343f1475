"""RQ with its default settings. test/system/queues/workers.ts describes how it is run."""

import os
import sys

import redis
import rq


def note(job):
    print(f"ran {job}", flush=True)


if __name__ == "__main__":
    queue = rq.Queue(connection=redis.from_url(os.environ["REDIS_URL"]))
    for line in sys.stdin:
        try:
            queue.enqueue("rq_jobs.note", line.strip())
            print("added", flush=True)
        except Exception as error:
            print(f"refused {error!r}", flush=True)
