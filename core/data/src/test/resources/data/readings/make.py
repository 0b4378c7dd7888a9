"""Writes made-up tables that the first and the second reading tell apart. It needs openpyxl and pyarrow.

EarlierReadingTest has their hashes from the first release, so never write them again.
"""

import datetime
import decimal
import io
import random
import re
import uuid
import zipfile
from pathlib import Path

import openpyxl
import pyarrow as pa
import pyarrow.parquet as pq

ROWS = range(64)
LABELS = ["ill" if row % 3 == 0 else "well" for row in ROWS]
random.seed(1)


def folder(name: str, options: str = "") -> Path:
    path = Path(__file__).parent / name
    path.mkdir(exist_ok=True)
    if options:
        (path / "data.yaml").write_text(options + "\n")
    return path


def csv(path: Path, header: str, rows: list[str]) -> None:
    (path / "table.csv").write_text("\n".join([header, *rows]) + "\n")


book = openpyxl.Workbook()
book.active.append(["hours", "weight", "begun", "due", "label"])
for row in ROWS:
    begun = datetime.date(2026, 1, 1) + datetime.timedelta(row * 5 % 41)
    book.active.append([7.5 + row % 9, 60.5 + row, begun, f"=C{row + 2}+14", LABELS[row]])
    book.active.cell(row + 2, 1).number_format = r"0.0\ \h"
    book.active.cell(row + 2, 4).number_format = "yyyy-mm-dd"
book.save(plain := io.BytesIO())


# Excel stores the result beside each formula; openpyxl does not.
def with_result(formula: re.Match[str]) -> str:
    return f"<f>C{formula[1]}+14</f><v>{46037 + (int(formula[1]) - 2) * 5 % 41}</v>"


with (
    zipfile.ZipFile(plain) as source,
    zipfile.ZipFile(folder("excel") / "table.xlsx", "w", zipfile.ZIP_DEFLATED) as target,
):
    for part in source.namelist():
        target.writestr(part, re.sub(r"<f>C(\d+)\+14</f><v ?/?>(</v>)?", with_result, source.read(part).decode()))

binary = {
    "patient": pa.array([bytes([128 + row % 32, 65 + row % 4]) for row in ROWS], pa.binary(2)),
    "smoker": pa.array([bytes([row % 2]) for row in ROWS]),
    "counts": pa.array([[2**32 - 1 - 1000 * row, row % 7] for row in ROWS], pa.list_(pa.uint32())),
    "meter": pa.array(
        [{"totals": [2**63 + 2**50 * row]} for row in ROWS], pa.struct({"totals": pa.list_(pa.uint64())})
    ),
    "label": LABELS,
}
pq.write_table(pa.table(binary), folder("binary", "identifier: patient") / "table.parquet")

types = {
    "patient": pa.array([uuid.UUID(int=random.getrandbits(128)).bytes for row in ROWS], pa.uuid()),
    "ward": pa.array([f"Süd {row % 3}".encode() for row in ROWS]),
    "price": pa.array([decimal.Decimal(row) / 4 for row in ROWS], pa.decimal128(9, 2)),
    "small": pa.array([200 + row % 50 for row in ROWS], pa.uint8()),
    "large": pa.array([2**32 - 1 - 1000 * (row % 50) for row in ROWS], pa.uint32()),
    "seen": pa.array([10**12 + 10**7 * row for row in ROWS], pa.timestamp("ms", "UTC")),
    "local": pa.array([10**15 + 10**9 * row for row in ROWS], pa.timestamp("us")),
    "lab": [{"crp": row / 8, "flags": [row % 2 == 0]} for row in ROWS],
    "tags": pa.array([[("kind", row % 2)] for row in ROWS], pa.map_(pa.string(), pa.int32())),
    "label": LABELS,
}
pq.write_table(pa.table(types), folder("types") / "table.parquet")

csv(
    folder("serial"),
    "visit_date,age,label",
    [f"{46023 + row * 5 % 41},{20 + row * 7 % 50},{LABELS[row]}" for row in ROWS],
)
series = [f"M0{row // 32},{row % 32},{random.random():.2f},{LABELS[row]}" for row in ROWS]
csv(folder("sorted", "window: 4"), "machine,time,x,label", series)
random.shuffle(series)
csv(folder("shuffled", "window: 4"), "machine,time,x,label", series)
csv(folder("declared", "window: 4\nschema: {time: date}"), "machine,time,x,label", series)
