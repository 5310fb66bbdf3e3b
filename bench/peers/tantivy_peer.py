"""Indexes a JSONL file with tantivy, then prints the keys of the top ten texts for each query on stdin."""

import json
import sys

import tantivy

schema = tantivy.SchemaBuilder()
schema.add_text_field("text", tokenizer_name="en_stem")
schema.add_text_field("_key", stored=True, tokenizer_name="raw")
index = tantivy.Index(schema.build())
writer = index.writer(heap_size=1_000_000_000, num_threads=1)
with open(sys.argv[1], encoding="utf-8") as lines:
    for line in lines:
        writer.add_json(line)
writer.commit()
writer.wait_merging_threads()
index.reload()
searcher = index.searcher()
print("ready", flush=True)

for line in sys.stdin:
    hits = searcher.search(index.parse_query(line, ["text"]), 10, count=False).hits
    print(json.dumps([searcher.doc(address)["_key"][0] for _, address in hits]), flush=True)
