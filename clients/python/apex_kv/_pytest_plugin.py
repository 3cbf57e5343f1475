"""The fixture `apex_cluster`. pytest loads this file by the package's entry point.

It does so in every project that has the package, so the file uses only what pytest 6 has.
"""

import os
import re
from collections.abc import Generator, Iterator
from typing import Any

import pytest

from .testing import ControlError, TestCluster

_MARKER = "apex(seeds=None, faults=None, clock='stopped', nodes=3, groups=1): for apex_cluster"

Servers = dict[tuple[int, int], TestCluster]


def pytest_addoption(parser: pytest.Parser) -> None:
    text = "repeat each test that uses apex_cluster with N seeds, which draw faults"
    parser.addoption("--apex-seeds", type=int, metavar="N", help=text)


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line("markers", _MARKER)


def pytest_generate_tests(metafunc: pytest.Metafunc) -> None:
    if "apex_cluster" not in metafunc.fixturenames:
        return
    count = _seed_count(metafunc.definition)
    if count is not None:
        metafunc.parametrize("_apex_seed", _seeds(count), ids=lambda seed: f"seed{seed}")


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item: pytest.Item) -> Generator[None, Any]:
    report = (yield).get_result()
    cluster = getattr(item, "_apex_cluster", None)
    if report.failed and cluster is not None:
        try:
            story = cluster.story()
        except (ControlError, OSError) as error:
            story = f"There is no story: {error}"
        report.sections.append(("the story of the test cluster", story))


@pytest.fixture
def apex_cluster(
    request: pytest.FixtureRequest, _apex_servers: Servers, _apex_seed: int
) -> TestCluster:
    """An empty simulated cluster whose clock is stopped. A failing test prints its story."""
    marker = request.node.get_closest_marker("apex")
    options = {"nodes": 3, "groups": 1, "clock": "stopped", **(marker.kwargs if marker else {})}
    nodes, groups = options["nodes"], options["groups"]
    if (nodes, groups) not in _apex_servers:
        _apex_servers[nodes, groups] = TestCluster(nodes=nodes, groups=groups)
    cluster = _apex_servers[nodes, groups]
    faults = options.get("faults") or ("none" if _seed_count(request.node) is None else "all")
    cluster.reset(seed=_apex_seed, faults=faults, clock=options["clock"])
    request.node._apex_cluster = cluster
    return cluster


@pytest.fixture(scope="session")
def _apex_servers() -> Iterator[Servers]:
    servers: Servers = {}
    yield servers
    for server in servers.values():
        server.close()


@pytest.fixture
def _apex_seed() -> int:
    return 1


def _seed_count(item: pytest.Item) -> int | None:
    marker = item.get_closest_marker("apex")
    count: int | None = item.config.getoption("--apex-seeds")
    return count or (marker.kwargs.get("seeds") if marker else None)


def _seeds(count: int) -> range:
    match = re.fullmatch(r"(\d+)(?:\.\.(\d+))?", os.environ.get("APEX_SEEDS") or f"1..{count}")
    seeds = range(int(match[1]), int(match[2] or match[1]) + 1) if match else range(0)
    if not seeds:
        raise pytest.UsageError("seeds are such as 7 or 1..50")
    return seeds
