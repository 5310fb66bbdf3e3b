"""Keeps the checkpoints of a graph, and the memories of its store."""

import operator
import os
from importlib.metadata import version
from typing import Annotated, TypedDict

from langgraph.checkpoint.postgres import PostgresSaver
from langgraph.graph import StateGraph
from langgraph.store.postgres import PostgresStore


class State(TypedDict):
    steps: Annotated[list, operator.add]


print(version("langgraph-checkpoint-postgres"))
with PostgresSaver.from_conn_string(os.environ["DATABASE_URL"]) as saver:
    saver.setup()
    graph = StateGraph(State).add_node("count", lambda state: {"steps": [len(state["steps"])]}).set_entry_point("count").compile(saver)
    thread = {"configurable": {"thread_id": "1"}}
    print([graph.invoke({"steps": ["go"]}, thread) for _ in range(2)])
    print([each.values for each in graph.get_state_history(thread)])
with PostgresStore.from_conn_string(os.environ["DATABASE_URL"]) as store:
    store.setup()
    for n in range(3):
        store.put(("users", str(n)), "age", {"years": n})
    print(store.get(("users", "1"), "age").value, store.list_namespaces(max_depth=1))
    print([each.namespace for each in store.search(("users",), filter={"years": 2})])
