"""Serves a library over a pipe. Each line has a query and its parameters, and is answered with the rows."""

import json
import sys


def open_tantivy(path):
    """Indexes a JSONL file. A query is AND or OR, and returns the keys of the ten best texts for some words."""
    import tantivy

    schema = tantivy.SchemaBuilder()
    schema.add_text_field("text", tokenizer_name="en_stem")
    schema.add_text_field("_key", stored=True, tokenizer_name="raw")
    index = tantivy.Index(schema.build())
    writer = index.writer(heap_size=1_000_000_000, num_threads=1)
    with open(path, encoding="utf-8") as lines:
        for line in lines:
            writer.add_json(line)
    writer.commit()
    writer.wait_merging_threads()
    index.reload()
    searcher = index.searcher()

    def search(operator, params):
        query = index.parse_query(f" {operator} ".join(params[0].split()), ["text"])
        return [searcher.doc(address)["_key"] for _, address in searcher.search(query, 10, count=False).hits]

    return search


def open_kuzu():
    import kuzu

    connection = kuzu.Connection(kuzu.Database(buffer_pool_size=2**31, max_num_threads=1))
    return lambda text, params: connection.execute(text, {str(i + 1): v for i, v in enumerate(params)}).get_all()


def open_duckdb():
    import duckdb

    connection = duckdb.connect(config={"threads": 1})
    connection.execute("SET enable_progress_bar = false")
    return lambda text, params: connection.execute(text, params).fetchall()


run = {"tantivy": open_tantivy, "Kuzu": open_kuzu, "DuckDB": open_duckdb}[sys.argv[1]](*sys.argv[2:])
for request in sys.stdin:
    print(json.dumps(run(*json.loads(request)), default=str), flush=True)
