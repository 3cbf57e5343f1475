"""Usage: python quickstart.py [HOST:PORT,...]"""

import sys

from apex_kv import ApexClient

with ApexClient(sys.argv[1] if len(sys.argv) > 1 else "127.0.0.1:7001") as client:
    client.put("greeting", "hello")
    print(client.get("greeting"))

    # Applied exactly once, even if the leader fails during the call.
    print("visits:", client.increment("visits"))

    # A lock that renews itself, and a write that takes effect only while we hold it.
    with client.lock("lock") as lock:
        lock.put("report", "ready")
        print("written with the token", lock.token)
