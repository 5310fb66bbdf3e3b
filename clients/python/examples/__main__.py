"""Runs the examples: `python examples [NAME …]`, such as `python examples vectors`.

They connect to THEMIS_URL (default http://127.0.0.1:8080), and each uses its own namespace.
"""

import os
import sys
from uuid import uuid4

import changes
import documents
import models
import queries
import rules

from themisdb import ThemisClient

EXAMPLES = [
    documents.write_and_read,
    documents.many_at_once,
    documents.bulk_import,
    documents.conditional_write,
    documents.idempotent_write,
    documents.large_integers,
    queries.bind_values,
    queries.row_by_row,
    queries.groups,
    queries.upsert,
    queries.time_travel,
    models.graph,
    models.vectors,
    models.texts,
    models.words_and_vectors,
    models.time_series,
    models.places,
    changes.transfer,
    changes.change_feed,
    rules.schema,
    rules.unique_values,
    rules.errors,
]


def main(names: list[str]) -> None:
    with ThemisClient(os.environ.get("THEMIS_URL", "http://127.0.0.1:8080")) as client:
        for example in EXAMPLES:
            if not names or example.__name__ in names:
                print(f"# {example.__name__.replace('_', ' ')}")
                example(client.namespace(f"example_{uuid4().hex}"))


if __name__ == "__main__":
    main(sys.argv[1:])
