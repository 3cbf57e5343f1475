#!/usr/bin/env python3
"""Draws the result of `kv bench` in the terminal.

    ./build/kv --bench 127.0.0.1:7001 --threads 8 --ops 100000 | python3 scripts/bench-graph.py
    python3 scripts/bench-graph.py before.txt after.txt

Reads the table or the line of --json. Several runs share one scale.
"""

import argparse
import codecs
import json
import math
import re
import shutil
import signal
import sys
from dataclasses import dataclass, replace
from pathlib import Path

# The name of a quantile, its column in the table, and its key in JSON.
QUANTILES = (
    ("p50", "P50 µs", "p50us"),
    ("p90", "P90 µs", "p90us"),
    ("p99", "P99 µs", "p99us"),
    ("p99.9", "P99.9 µs", "p999us"),
    ("max", "MAX µs", "maxus"),
)
EIGHTHS = " ▏▎▍▌▋▊▉█"


@dataclass(frozen=True)
class Result:
    """One operation of one run. Latencies are in microseconds, in the order of QUANTILES."""

    name: str
    per_second: int
    latencies: tuple[int, ...]
    errors: int


@dataclass(frozen=True)
class Bar:
    label: str
    value: int
    text: str


def parse_runs(text: str) -> list[list[Result]]:
    """Skips the notes around the figures. Raises ValueError or KeyError for damaged figures."""
    runs: list[list[Result]] = []
    titles: list[str] = []
    for line in text.splitlines():
        cells = re.split(r"\s{2,}", line.strip())
        if cells[0].startswith("{"):
            run = json.loads(line)
            latencies = tuple(int(run[key]) for _, _, key in QUANTILES)
            runs.append([Result("all", int(run["opsPerSecond"]), latencies, int(run["errors"]))])
        elif cells[0] == "OP":
            titles = cells
            runs.append([])
        elif titles and len(cells) == len(titles):
            row = dict(zip(titles, cells))
            latencies = tuple(int(row[title]) for _, title, _ in QUANTILES)
            runs[-1].append(Result(row["OP"], int(row["OPS/S"]), latencies, int(row["ERRORS"])))
    # With one operation, the row "all" repeats it.
    return [run[:1] if len(run) == 2 else run for run in runs if run]


def read_results(paths: list[str]) -> list[Result]:
    """Names each result after its file and its run, if there are several."""
    results = []
    for path in paths:
        data = sys.stdin.buffer.read() if path == "-" else Path(path).read_bytes()
        is_utf16 = data.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE))
        runs = parse_runs(data.decode("utf-16" if is_utf16 else "utf-8-sig"))
        if not runs:
            raise ValueError(f"no result in {'the input' if path == '-' else path}")
        for number, run in enumerate(runs, 1):
            prefix = f"{path} " if len(paths) > 1 else ""
            prefix += f"run {number} " if len(runs) > 1 else ""
            results += [replace(result, name=prefix + result.name) for result in run]
    return results


def duration_text(micros: int) -> str:
    if micros < 1000:
        return f"{micros} us"
    return f"{micros / 1e3:.2f} ms" if micros < 1e6 else f"{micros / 1e6:.2f} s"


def bar_text(cells: float) -> str:
    """Any value above zero is visible."""
    if not sys.stdout.encoding.lower().startswith("utf"):
        return "#" * math.ceil(cells)
    full, rest = divmod(math.ceil(cells * 8), 8)
    return EIGHTHS[8] * full + EIGHTHS[rest]


def draw(title: str, groups: list[list[Bar]]) -> None:
    bars = [bar for group in groups for bar in group]
    label_width = max(len(bar.label) for bar in bars)
    text_width = max(len(bar.text) for bar in bars)
    width = max(10, shutil.get_terminal_size().columns - label_width - text_width - 7)
    highest = max(1, *(bar.value for bar in bars))
    print(title)
    for group in groups:
        for bar in group:
            drawn = bar_text(width * bar.value / highest)
            print(f"  {bar.label:<{label_width}}  {bar.text:>{text_width}}  {drawn}".rstrip())
        print()


def latency_bars(result: Result) -> list[Bar]:
    return [
        Bar(f"{result.name} {name}", micros, duration_text(micros))
        for (name, _, _), micros in zip(QUANTILES, result.latencies)
    ]


def main() -> int:
    signal.signal(signal.SIGPIPE, signal.SIG_DFL)
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("files", nargs="*", help="saved results (default: standard input)")
    paths = parser.parse_args().files
    if not paths and sys.stdin.isatty():
        parser.error("pipe the output of kv bench into this script, or name a file")
    try:
        results = read_results(paths or ["-"])
    except (OSError, ValueError, TypeError, KeyError) as error:
        cause = f"{error} is missing" if isinstance(error, KeyError) else error
        print(f"bench-graph: cannot read the output of kv bench: {cause}", file=sys.stderr)
        return 1
    draw("Throughput", [[Bar(r.name, r.per_second, f"{r.per_second:,} ops/s") for r in results]])
    draw("Latency", [latency_bars(result) for result in results])
    failed = [result for result in results if result.errors > 0]
    for result in failed:
        print(f"{result.name}: {result.errors:,} requests failed")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
