"""Usage: python quickstart.py [HOST:PORT,...]"""

import sys

from apex_kv import ApexClient, ApexError, Command, Condition

with ApexClient(sys.argv[1] if len(sys.argv) > 1 else "127.0.0.1:7001") as client:
    client.put("greeting", "hello")
    print(client.get("greeting"))

    # Applied exactly once, even if the leader fails during the call.
    print("visits:", client.increment("visits"))

    # A lock that expires after 10 s, and a write that happens only while we hold it.
    revision = client.put_if("lock", "me", Condition.absent(), ttl=10)
    if revision is not None:
        done = client.transaction(
            [Command.put("report", "ready"), Command.delete("lock")],
            when={"lock": Condition.revision(revision)},
        )
        # `succeeded` says only that the conditions held. Each command has its own result.
        for result in done.results:
            if isinstance(result, ApexError):
                raise result
        print("written:", done.succeeded)
