"""Times Coppice's commands beside a rival, on a small and a large input, and sorts them by their gap.

Usage: commands.py RESULTS [WORD ...]   With words, it measures only the rows whose titles have one, and does so again.
Needs GNU time, ffmpeg, numpy, pandas, pyarrow, openpyxl, Pillow, onnx and onnxruntime.
"""

import os
import shutil
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path
from typing import Any

import numpy
import pandas
from PIL import Image

from harness import OURS, PEERS, Trial, cached, start_coalition, start_host

Usage = tuple[float, float]  # CPU seconds, and the peak memory in MB
Measure = Callable[[], Usage]
SIZES = "small", "large"


def finished(*command: object, stdin: str = os.devnull) -> Usage:
    timed = ["time", "--format=%U %S %M", "--output=usage.txt", *map(str, command)]
    with Path(stdin).open() as source, Path("output.txt").open("w") as output:
        if subprocess.call(timed, stdin=source, stdout=output, stderr=output):
            raise SystemExit(f"{command} failed:\n{Path('output.txt').read_text()[-2000:]}")
    user, system, kibibytes = map(float, Path("usage.txt").read_text().split())
    return user + system, kibibytes * 1024 / 1e6


def ours(words: str, stdin: str = os.devnull) -> Measure:
    def measure() -> Usage:
        shutil.rmtree("out", ignore_errors=True)
        return finished(OURS, *words.split(), stdin=stdin)

    return measure


def rival(words: str) -> Measure:
    return partial(finished, sys.executable, PEERS / "everyday.py", *words.split())


def stays(rows: int, measurements: int = 14) -> pandas.DataFrame:
    """People with about two rows each, a date, three categories, measurements with gaps, and a label."""
    random = numpy.random.default_rng(rows)
    columns: dict[str, Any] = {
        "patient": [f"P{number:07}" for number in random.integers(rows // 2, size=rows)],
        "admitted": numpy.datetime_as_string(numpy.datetime64("2020-01-01") + random.integers(1800, size=rows)),
        **{f"kind_{n}": random.choice([chr(ord("a") + i) * 4 for i in range(n)], rows) for n in (2, 5, 20)},
    }
    for i in range(measurements):
        values = random.gamma(6, 1 + i % 5, rows).round(1 + i % 3)
        columns[f"test_{i}"] = numpy.where(random.random(rows) < i % 2 / 20, numpy.nan, values)
    columns["label"] = numpy.where(columns["test_0"] + random.normal(0, 2, rows) > 7, "ill", "well")
    return pandas.DataFrame(columns)


def write_photos(folder: str, count: int, width: int, height: int) -> None:
    random = numpy.random.default_rng(count)
    grain = random.integers(12, size=(height, width, 1), dtype="uint8")
    for i in range(count):
        scene = Image.fromarray(random.integers(120 * (1 + i % 2), size=(30, 40, 3), dtype="uint8"))
        Path(folder, f"class-{i % 2}").mkdir(parents=True, exist_ok=True)
        Image.fromarray(numpy.asarray(scene.resize((width, height))) + grain).save(f"{folder}/class-{i % 2}/{i}.jpg")


def write_inputs() -> str:
    for size, scale in zip(SIZES, (1, 10), strict=True):
        long = stays(100_000 * scale)
        long.to_csv(f"{size}.csv", index=False)
        long.to_parquet(f"{size}.parquet")
        long.drop(columns="label").to_csv(f"{size}-new.csv", index=False)
        long.head(20_000 * scale).drop(columns="label").to_csv(f"{size}-pipe.csv", index=False)
        long.head(20_000 * scale).to_json(f"{size}.jsonl", orient="records", lines=True)
        long.head(5_000 * scale).to_excel(f"{size}.xlsx", index=False)
        stays(10_000, 100 * scale).to_csv(f"{size}-wide.csv", index=False)
        write_photos(f"{size}-photos", max(30, 10 * scale), 4000, 3000)
        finished(*f"ffmpeg -y -f lavfi -i testsrc2=size=1920x1080:duration={3 * scale} {size}.mp4".split())
    stays(5000).to_csv("train.csv", index=False)
    write_photos("train-photos", 400, 160, 120)
    runs = {
        "small": "--data train.csv --rounds 10",
        "large": "--model conv2 --rounds 6 --no-privacy --no-warm-start",
        "photos": "--data train-photos --model lenet5 --rounds 2",
    }
    for name, options in runs.items():
        shutil.rmtree(f"{name}-run", ignore_errors=True)
        shutil.rmtree(f"{name}-bundle", ignore_errors=True)
        ours(f"demo --agents 3 --dir {name}-run {options}")()
        ours(f"model export --dir {name}-run --out {name}.onnx")()
        ours(f"audit export --dir {name}-run --out {name}-bundle")()
    return "written"


def join(table: str, again: bool) -> Usage:
    """Until a partner is ready: at its first start, or at the next one, when it reads by the agreed schema."""
    with Trial() as trial:
        tables = [Path(name).absolute() for name in (table, "train.csv", "train.csv")]
        _, (partner, *_), _ = start_coalition(trial, OURS, tables, tables[-1])
        if again:
            partner.process.kill()
            partner.process.wait()
            partner = trial.start(OURS, "join", "north.invitation")
            partner.wait_for(r"Ready\.")
        return partner.cpu_seconds(), partner.peak_rss()


def host(table: str) -> Usage:
    with Trial() as trial:
        started, _ = start_host(trial, OURS, Path(table).absolute())
        return started.cpu_seconds(), started.peak_rss()


def idle() -> dict[str, float]:
    """CPU seconds in a minute that begins half a minute after a run."""
    with Trial() as trial:
        table = Path("train.csv").absolute()
        server, (partner, *_), _ = start_coalition(trial, OURS, [table] * 3, table)
        start = f"run start --data {table} --rounds 3 --watch --command-config coalition/cluster.properties"
        trial.start(OURS, *start.split()).finish()
        time.sleep(30)
        before = partner.cpu_seconds(), server.cpu_seconds()
        time.sleep(60)
        return {"partner": partner.cpu_seconds() - before[0], "host": server.cpu_seconds() - before[1]}


def rows(size: str) -> Iterator[tuple[str, Measure, Measure]]:
    tables = {"CSV": ".csv", "Parquet": ".parquet", "wide CSV": "-wide.csv", "JSON": ".jsonl", "Excel": ".xlsx"}
    for title, end in tables.items():
        yield f"`data check`, {title}", ours(f"data check {size}{end}"), rival(f"table {size}{end}")
    yield "`data check`, photos", ours(f"data check {size}-photos"), rival(f"read_photos {size}-photos")
    for title, again in ("first start", False), ("restart", True):
        yield f"`join`, {title}", partial(join, f"{size}.csv", again), rival(f"table {size}.csv")
    yield "`host --test-data`, start", partial(host, f"{size}.csv"), rival(f"table {size}.csv")
    plan = f"run start --dry-run --no-privacy --agents 3 --data {size}.csv"
    yield "`run start --dry-run`", ours(plan), rival(f"table {size}.csv")

    predict = "predict --predictions predicted.csv --model"
    for title, file in ("CSV", f"{size}-new.csv"), ("pipe", f"{size}-pipe.csv"):
        measure = ours(f"{predict} small.onnx --data {'-' if title == 'pipe' else file}", stdin=file)
        yield f"`predict`, {title}", measure, rival(f"predict_rows small.onnx {file}")
    for title, option, path in ("photos", "--data", f"{size}-photos"), ("video", "--video", f"{size}.mp4"):
        measure = ours(f"{predict} photos.onnx {option} {path}")
        yield f"`predict`, {title}", measure, rival(f"predict_pictures photos.onnx {path}")

    model = "photos.onnx" if size == "small" else "large.onnx"
    yield "`model check`", ours(f"model check {model}"), rival(f"check_model {model}")
    reading = rival(f"digest {size}-bundle")
    for words in "audit verify", "audit explain --round 1":
        yield f"`{words.split(' -')[0]}`", ours(f"{words} --bundle {size}-bundle"), reading
    of_log = "audit export --out out", "result --out out", "model export --out out.onnx", "tail", "run status"
    for words in (*of_log, "run show", "run list"):
        yield f"`{words.split(' -')[0]}`", ours(f"{words} --dir {size}-run"), reading


def both(measure: Measure, other: Measure) -> tuple[Usage, Usage]:
    return measure(), other()


def kept(title: str, size: str, measure: Callable[[], object]) -> Any:
    file = Path("".join(letter if letter.isalnum() else "-" for letter in f"{size} {title}") + ".json")
    if any(word in title for word in sys.argv[2:]):
        file.unlink(missing_ok=True)
    elif sys.argv[2:] and not file.exists():
        return None
    return cached(file, measure)


def main() -> None:
    Path(sys.argv[1]).mkdir(exist_ok=True)
    os.chdir(sys.argv[1])
    subprocess.run(["env", "COPPICE_CLASS_ARCHIVES=wait", OURS, "--version"], check=True)
    cached(Path("inputs.json"), write_inputs)
    found: dict[str, list[tuple[Usage, Usage]]] = {}
    for size in SIZES:
        for title, measure, other in rows(size):
            if usages := kept(title, size, partial(both, measure, other)):
                found.setdefault(title, []).append(usages)
                print(size, title, usages, file=sys.stderr, flush=True)
    print("| command | seconds | rival's | ratio | MB | rival's |\n|---|---|---|---|---|---|")
    for title, pairs in sorted(found.items(), key=lambda row: row[1][-1][1][0] - row[1][-1][0][0]):
        seconds = [" → ".join(f"{pair[side][0]:.1f}" for pair in pairs) for side in (0, 1)]
        (own, own_memory), (peer, peer_memory) = pairs[-1]
        print("|", title, "|", " | ".join(seconds), f"| {own / peer:.1f} | {own_memory:,.0f} | {peer_memory:,.0f} |")
    print("\nCPU seconds per idle minute:", kept("idle", "small", idle))


if __name__ == "__main__":
    main()
