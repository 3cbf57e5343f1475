"""A simulated cluster for tests, with time travel and faults on demand (docs/develop/testing.md).

It runs `kv test-server`. The variable APEX_KV names that program if it is not on the PATH, and
APEX_TEST_SERVER the address of a test server that already runs.
"""

import json
import os
import socket
import subprocess
from typing import Any

__all__ = ["ControlError", "TestCluster"]

_STOP_TIMEOUT = 10


class ControlError(Exception):
    """The test server did not start, or refused a control."""


class TestCluster:
    """Each control returns when its effect is complete. Without a node, it acts on the leader.

    A fault meets the next write. With `on`, it meets the next command that contains this text.
    Times are in seconds.
    """

    __test__ = False

    def __init__(self, *, nodes: int = 3, groups: int = 1) -> None:
        self._process: subprocess.Popen[str] | None = None
        self.address = os.environ.get("APEX_TEST_SERVER") or self._start(nodes, groups)
        """`127.0.0.1:PORT`, for all protocols."""
        self.host, _, port = self.address.rpartition(":")
        self.port = int(port)
        self.redis_url = f"redis://{self.address}"
        self.http_url = f"http://{self.address}"
        self.reset()

    def __enter__(self) -> TestCluster:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        """Stops the server, if this object has started it."""
        process, self._process = self._process, None
        if process is not None:
            process.terminate()
            process.communicate(timeout=_STOP_TIMEOUT)

    def control(self, *words: object) -> str:
        """Runs any control by its words, and returns the answer."""
        parts = [str(word).encode() for word in ("TEST", *words) if word is not None]
        request = b"*%d\r\n" % len(parts) + b"".join(b"$%d\r\n%b\r\n" % (len(p), p) for p in parts)
        with socket.create_connection((self.host, self.port)) as link, link.makefile("rb") as reply:
            link.sendall(request)
            head = reply.readline().decode().strip()
            if not head.startswith("$"):
                raise ControlError(head.removeprefix("-ERR ") or "the test server has stopped")
            return reply.read(int(head[1:]) + 2)[:-2].decode()

    def status(self) -> dict[str, Any]:
        status: dict[str, Any] = json.loads(self.control("STATUS"))
        return status

    def story(self) -> str:
        """The seed, and what clients and cluster have done since the last reset."""
        return self.control("STORY")

    def reset(self, *, seed: int = 1, faults: str = "none", clock: str = "stopped") -> None:
        """An empty cluster. `faults` are those that the seed draws: all, none, or a list."""
        self.control("RESET", "SEED", seed, "FAULTS", faults, "CLOCK", clock)

    def advance(self, seconds: float) -> None:
        self.control("ADVANCE", round(seconds * 1000))

    def stop(self, node: int | None = None) -> None:
        self.control("STOP", node)

    def start(self, node: int | None = None) -> None:
        """Without a node: all that are stopped."""
        self.control("START", node)

    def restart(self, node: int | None = None) -> None:
        self.control("RESTART", node)

    def isolate(self, node: int | None = None) -> None:
        self.control("ISOLATE", node)

    def close_connections(self) -> None:
        self.control("CLOSE")

    def fill_disk(self) -> None:
        self.control("FILL-DISK")

    def lose_answer(self, *, on: str | None = None, times: int = 1) -> None:
        self._order(on, times, "LOSE-ANSWER")

    def lose_request(self, *, on: str | None = None, times: int = 1) -> None:
        self._order(on, times, "LOSE-REQUEST")

    def lose_leader(self, *, on: str | None = None, times: int = 1) -> None:
        self._order(on, times, "LOSE-LEADER")

    def expire_lock(self, *, on: str | None = None, times: int = 1) -> None:
        self._order(on, times, "EXPIRE-LOCK")

    def refuse(self, *, on: str | None = None, times: int = 1) -> None:
        self._order(on, times, "REFUSE")

    def delay(self, seconds: float, *, on: str | None = None, times: int = 1) -> None:
        self._order(on, times, "DELAY", round(seconds * 1000))

    def heal(self) -> None:
        """Ends all faults, also those that the seed draws."""
        self.control("HEAL")

    def _order(self, on: str | None, times: int, *words: object) -> None:
        self.control(*words, "TIMES", times, *(() if on is None else ("ON", on)))

    def _start(self, nodes: int, groups: int) -> str:
        program = os.environ.get("APEX_KV") or "kv"
        flags = ["--port=0", "--until-eof", f"--nodes={nodes}", f"--groups={groups}"]
        try:
            # The server ends with its input, so it never outlives this process.
            self._process = subprocess.Popen(
                [program, "test-server", *flags],
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                text=True,
            )
        except OSError as error:
            raise ControlError(f"cannot run {program}: install apex-kv, or set APEX_KV") from error
        line = self._process.stdout.readline() if self._process.stdout else ""
        if not line.startswith("listening on "):
            self.close()
            raise ControlError(f"{program} test-server did not start: see its error output")
        return line.split()[2]
