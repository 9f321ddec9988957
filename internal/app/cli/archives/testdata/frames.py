"""Prints the records of an export as pyarrow and pandas read them, and the topics in its first file. Argument: the directory."""

import glob
import sys

import pandas
import pyarrow.parquet

place = sys.argv[1]
for rows in pyarrow.parquet.read_table(place).to_pylist(), pandas.read_parquet(place).to_dict("records"):
    print(", ".join(f"{r['topic']} {r['day']} {r['offset']} {r['value'].decode()}" for r in rows))
print(*pyarrow.parquet.ParquetFile(min(glob.glob(f"{place}/*/*/*"))).read()["topic"].to_pylist())
