import random
import subprocess
import threading
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

import pytest

from apex_kv import ApexClient, Command, Options, Tls

PATIENT = Options(timeout=120, connect_timeout=60, stall_timeout=60)
KV = Path(__file__).parents[3] / "build" / "kv"


@pytest.fixture(scope="session")
def certificates(tmp_path_factory: pytest.TempPathFactory) -> Path:
    assert KV.exists(), "build/kv is missing: run `npm ci` in the repository"
    folder = tmp_path_factory.mktemp("tls")
    subprocess.run([KV, "tls", "init", f"--dir={folder}"], check=True, capture_output=True)
    return folder


@pytest.fixture(scope="session")
def secure(certificates: Path) -> Options:
    return replace(PATIENT, tls=Tls(ca_file=certificates / "ca.crt"))


@pytest.fixture(scope="session")
def address(tmp_path_factory: pytest.TempPathFactory, certificates: Path) -> Iterator[str]:
    """A real node. It exits if one of its ports is taken, and then we try others."""
    files = {"ca": "ca.crt", "cert": "node-1.crt", "key": "node-1.key"}
    tls = ["--tls=allow", *(f"--tls-{flag}={certificates / name}" for flag, name in files.items())]
    for _ in range(10):
        port = random.randrange(10_000, 17_000)
        folder = tmp_path_factory.mktemp("node")
        command = [str(KV), "serve", f"--port={port}", f"--wal-dir={folder}", *tls]
        with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as node:
            try:
                assert node.stdout is not None
                if any('"node.cluster"' in line for line in node.stdout):
                    threading.Thread(target=node.stdout.read, daemon=True).start()
                    yield f"127.0.0.1:{port}"
                    return
            finally:
                node.kill()
    pytest.fail("no node started")


@pytest.fixture
def client(address: str) -> Iterator[ApexClient]:
    with ApexClient(address, options=PATIENT) as client:
        client.pipeline([Command.flush()])
        yield client
