"""Runs a vector search with a filter, and a hybrid search."""

import os
from importlib.metadata import version

from llama_index.core.schema import TextNode
from llama_index.core.vector_stores import MetadataFilter, MetadataFilters, VectorStoreQuery
from llama_index.vector_stores.postgres import PGVectorStore

print(version("llama-index-vector-stores-postgres"))
address = {name: os.environ[f"PG{name.upper()}"] for name in ("host", "port", "user", "database")}
store = PGVectorStore.from_params(**address, password="", embed_dim=2, hybrid_search=True, hnsw_kwargs={"hnsw_m": 16, "hnsw_ef_construction": 64, "hnsw_ef_search": 40})
texts = ["The fox jumps", "Foxes chase a fox", "A dog sleeps"]
store.add([TextNode(id_=str(n), text=text, embedding=[1, n], metadata={"n": n}) for n, text in enumerate(texts)])
filters = MetadataFilters(filters=[MetadataFilter(key="n", value=2, operator="<")])
for options in ({"filters": filters}, {"mode": "hybrid", "query_str": "fox", "sparse_top_k": 2}):
    found = store.query(VectorStoreQuery(query_embedding=[1, 3], similarity_top_k=1, **options))
    print(found.ids, [round(each, 4) for each in found.similarities])
