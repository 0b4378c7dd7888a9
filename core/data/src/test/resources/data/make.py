"""Writes the files of this directory with NumPy, pandas, pyarrow and Pillow.

All tables hold the same four samples: feature c of row r is 10 r + c + 0.5, and the classes are b, a, b, c.
All pictures hold the same six pixels.
"""

import io
import json
from pathlib import Path

import numpy as np
import pandas as pd
import pyarrow as pa
import pyarrow.parquet as pq
from PIL import Image

HERE = Path(__file__).parent
FEATURES = ["size", "mean radius", "x,y"]
x = np.array([[10 * r + c + 0.5 for c in range(3)] for r in range(4)])
y = np.array(["b", "a", "b", "c"])
numbers = np.array([1, 0, 1, 2])


def path(name):
    (HERE / name).parent.mkdir(parents=True, exist_ok=True)
    return HERE / name


# NumPy: types, byte orders, memory orders, compression.
np.savez(path("numpy/doubles.npz"), x=x, y=y)
np.savez_compressed(path("numpy/parts.npz"), x_train=x[:3], y_train=y[:3], x_test=x[3:], y_test=y[3:])
np.savez(path("numpy/fortran.npz"), X=np.asfortranarray(x), y=y.astype("S1"))
np.savez(path("numpy/big-endian.npz"), x=x.astype(">f4"), y=numbers.astype(">i8"))
np.savez(path("numpy/half.npz"), data=x.astype("f2"), target=numbers.astype("f8"))
np.savez(path("numpy/objects.npz"), x=x.astype(object), y=y)
np.savez(path("numpy/nan.npz"), x=np.where(x == 20.5, np.nan, x), y=y)
np.save(path("numpy/files/x.npy"), x.astype("f4"))
np.save(path("numpy/files/y.npy"), y)
colours = np.arange(4 * 2 * 5 * 3, dtype="u1").reshape(4, 2, 5, 3)
np.savez(path("numpy/colours.npz"), images=colours, labels=numbers.reshape(4, 1).astype("u1"))
np.savez(path("numpy/fortran-grey.npz"), x=np.asfortranarray(colours[..., 0]), y=numbers)

# pandas: with its index, with a semicolon and a decimal comma, compressed, as Excel and JSON.
frame = pd.DataFrame(x, columns=FEATURES).assign(label=y)
frame.to_csv(path("csv/index.csv"))
frame.to_csv(path("csv/european.csv"), sep=";", decimal=",", index=False, encoding="utf-8-sig")
frame.to_csv(path("csv/packed.csv.gz"), index=False, compression={"method": "gzip", "mtime": 1})

frame.to_excel(path("csv/excel.xlsx"), index=False)
frame.to_json(path("csv/records.json"), orient="records")

# Parquet: from pandas, and as the hub serves it.
frame.to_parquet(path("parquet/pandas.parquet"))
frame.assign(label=numbers, size=frame["size"].astype("f4")).to_parquet(path("parquet/zstd.parquet"), compression="zstd")
frame.assign(size=[0.5, None, 20.5, 30.5]).to_parquet(path("parquet/missing.parquet"))

pixels = np.array([[0, 100, 255], [7, 50, 200]], dtype="u1")
grey = Image.fromarray(pixels)
red = Image.fromarray(np.stack([pixels, pixels // 2, pixels * 0], axis=2))


def png(image):
    out = io.BytesIO()
    image.save(out, "PNG")
    return out.getvalue()


info = {"info": {"features": {"image": {"_type": "Image"}, "label": {"names": ["cat", "dog"], "_type": "ClassLabel"}}}}
pictures = pa.table(
    {
        "image": [{"bytes": png(red), "path": "0.png"}, {"bytes": png(grey), "path": "1.png"}],
        "label": pa.array([1, 0], pa.int64()),
    }
).replace_schema_metadata({"huggingface": json.dumps(info)})
pq.write_table(pictures, path("parquet/hub/train-00000-of-00001.parquet"))
pq.write_table(pictures.slice(1), path("parquet/hub/test-00000-of-00001.parquet"))

# Pictures: every mode is read as the same grey or coloured pixels.
for mode in ["L", "LA"]:
    grey.convert(mode).save(path(f"pictures/grey/{mode}.png"))
Image.fromarray(pixels.astype("u2") * 257).save(path("pictures/grey/16 bits.png"))
grey.convert("P").save(path("pictures/grey/palette.png"))
red.save(path("pictures/red/RGB.png"))
red.convert("RGBA").save(path("pictures/red/RGBA.png"))
red.quantize(6, dither=0).save(path("pictures/red/palette.png"))
red.save(path("pictures/red/near.jpg"), quality=100, subsampling=0)
