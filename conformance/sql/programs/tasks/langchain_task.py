"""Fills both vector stores, and searches them with filters."""

import os
from importlib.metadata import version

from langchain_core.embeddings import DeterministicFakeEmbedding
from langchain_postgres import Column, PGEngine, PGVector, PGVectorStore
from langchain_postgres.v2.indexes import HNSWIndex

print(version("langchain-postgres"))
url = os.environ["DATABASE_URL"].replace("postgres:", "postgresql+psycopg:")
embeddings = DeterministicFakeEmbedding(size=8)
engine = PGEngine.from_connection_string(url)
engine.init_vectorstore_table("notes", 8, metadata_columns=[Column("n", "integer"), Column("kind", "text")])
stores = [PGVector(embeddings, connection=url), PGVectorStore.create_sync(engine, embeddings, "notes", metadata_columns=["n", "kind"])]
stores[1].apply_vector_index(HNSWIndex())
for store in stores:
    ids = store.add_texts([f"note {n}" for n in range(9)], [{"n": n, "kind": "abc"[n % 3]} for n in range(9)])
    store.delete(ids[:1])
    for condition in (None, {"kind": "a"}, {"n": {"$gt": 5}}, {"$or": [{"n": {"$between": [1, 2]}}, {"kind": {"$in": ["c"]}}]}):
        print([each.page_content for each in store.similarity_search("note 4", k=3, filter=condition)])
