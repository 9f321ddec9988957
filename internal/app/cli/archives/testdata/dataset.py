"""Prints the records of an export as pyarrow.dataset reads them, and the type of topic. Argument: the directory."""

import sys

import pyarrow.dataset

table = pyarrow.dataset.dataset(sys.argv[1], partitioning="hive").to_table()
print(", ".join(f"{r['topic']} {r['day']} {r['offset']} {r['value'].decode()}" for r in table.to_pylist()))
print(table.schema.field("topic").type)
