import os
import runpy
from pathlib import Path

import pytest

from apex_kv import ApexClient, ApexError, Command, _pytest_plugin
from apex_kv.testing import ControlError, TestCluster

os.environ.setdefault("APEX_KV", str(Path(__file__).parents[3] / "build" / "kv"))


def test_example(apex_cluster: TestCluster) -> None:
    with ApexClient(apex_cluster.address) as client:
        lock = client.lock("lock", ttl=3600)
        apex_cluster.advance(3600)
        with pytest.raises(ApexError, match="LEASE_LOST"):
            lock.put("report", "late")

        apex_cluster.lose_answer()
        assert client.increment("visits") == 1

        apex_cluster.lose_leader()
        client.transaction([Command.increment("from", -3), Command.increment("to", 3)])
        assert client.get_many(["visits", "from", "to"]) == ["1", "-3", "3"]


@pytest.mark.apex(seeds=3)
def test_counts_once_under_faults(apex_cluster: TestCluster) -> None:
    with ApexClient(apex_cluster.address) as client:
        assert [client.increment("visits") for _ in range(20)] == list(range(1, 21))
    assert "lose-answer" in apex_cluster.status()["faults"]


def test_a_refused_control_raises(apex_cluster: TestCluster) -> None:
    with pytest.raises(ControlError, match="a node from 1 to 3"):
        apex_cluster.stop(4)


def test_the_plugin_loads_without_the_names_of_a_newer_pytest(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    for name in ("Config", "Metafunc", "Parser", "StashKey", "TestReport"):
        monkeypatch.delattr(pytest, name)
    plugin = runpy.run_path(_pytest_plugin.__file__, run_name="apex_kv.plugin")
    # pluggy knows `wrapper` only from 1.2 on.
    assert not plugin["pytest_runtest_makereport"].pytest_impl["wrapper"]
