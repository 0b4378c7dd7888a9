"""What a Python user would run instead of a command of Coppice: everyday.py JOB PATH ...

Each job imports only what it needs, because the imports count towards its time.
"""

import hashlib
import json
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

BATCH = 4096


def table(file: str) -> Any:
    import pandas

    if file.endswith(".jsonl"):
        return pandas.read_json(file, lines=True)
    return {".csv": pandas.read_csv, ".parquet": pandas.read_parquet, ".xlsx": pandas.read_excel}[Path(file).suffix](
        file
    )


def photos(folder: str, side: int = 96) -> Iterator[Any]:
    from PIL import Image, ImageOps

    for file in sorted(Path(folder).rglob("*.jpg")):
        photo = Image.open(file)
        photo.draft("RGB", (4 * side, 4 * side))  # decodes at a fraction of the size
        yield ImageOps.fit(ImageOps.exif_transpose(photo).convert("RGB"), (side, side))


def read_photos(folder: str) -> None:
    print(sum(1 for _ in photos(folder)))


def opened(model: str) -> tuple[Any, dict[str, Any]]:
    import onnxruntime

    options = onnxruntime.SessionOptions()
    options.intra_op_num_threads = 1
    session = onnxruntime.InferenceSession(model, options)
    return session, json.loads(session.get_modelmeta().custom_metadata_map["coppice.data"])


def predict_rows(model: str, file: str) -> None:
    import numpy

    session, about = opened(model)
    rows = table(file)
    kinds = {column["name"]: "float32" if column["kind"] == "number" else object for column in about["columns"]}
    inputs = {name: rows.pop(name).to_numpy(kind)[:, None] for name, kind in kinds.items()}
    starts = range(0, len(rows), BATCH)
    batches = ({name: cells[start : start + BATCH] for name, cells in inputs.items()} for start in starts)
    logits = numpy.concatenate([session.run(["logits"], batch)[0] for batch in batches])
    shares = numpy.exp(logits - logits.max(axis=1, keepdims=True))
    rows["predicted"] = numpy.take(about["classes"], logits.argmax(axis=1))
    rows[about["classes"]] = (shares / shares.sum(axis=1, keepdims=True)).round(4)
    rows.to_csv("rival.csv")


def predict_pictures(model: str, path: str) -> None:
    import numpy

    session, about = opened(model)
    entry = session.get_inputs()[0]
    side = entry.shape[-1]
    for picture in (photos if Path(path).is_dir() else frames)(path, side):
        pixels = (numpy.asarray(picture).reshape(side, side, 3) / 255 - about["means"]) / about["deviations"]
        print(session.run(None, {entry.name: pixels.transpose(2, 0, 1)[None].astype("float32")})[0].argmax())


def frames(video: str, side: int) -> Iterator[memoryview]:
    words = f"ffmpeg -v error -i {video} -vf crop=ih:ih,scale={side}:{side} -pix_fmt rgb24 -f rawvideo -".split()
    with subprocess.Popen(words, stdout=subprocess.PIPE) as ffmpeg:
        assert ffmpeg.stdout
        while frame := ffmpeg.stdout.read(3 * side * side):
            yield memoryview(frame)


def check_model(model: str) -> None:
    import onnx

    onnx.checker.check_model(model, full_check=True)
    opened(model)


def digest(folder: str) -> None:
    """No other tool reads a run, so this is the least that any could do: read its bytes once."""
    for file in Path(folder).rglob("*.avro"):
        print(hashlib.sha256(file.read_bytes()).hexdigest())


if __name__ == "__main__":
    globals()[sys.argv[1]](*sys.argv[2:])
