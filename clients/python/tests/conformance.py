"""The runner of `conformance/sdk` for Python.

Runs the cases in the given file, and prints one line of JSON for each.
"""

import json
import sys
import time
from collections.abc import Iterable
from datetime import UTC, datetime
from itertools import islice
from typing import Any, cast

from themisdb import (
    Cursor,
    QueryOptions,
    ThemisClient,
    ThemisError,
    Transaction,
    parse_urn,
    token_of_uuid,
    uuid_of_key,
)

Step = dict[str, Any]

CYCLE: list[object] = []
CYCLE.append(CYCLE)

INEXPRESSIBLE: dict[str, object] = {
    "cycle": CYCLE,
    "not a number": float("nan"),
    "infinity": float("inf"),
    "bytes": bytes([1, 2, 3]),
    "half a surrogate pair": "a\ud800",
    "whole second": datetime(2026, 1, 2, 3, 4, 5, tzinfo=UTC),
    "time": datetime(2026, 1, 2, 3, 4, 5, 678_000, tzinfo=UTC),
}

OPTIONS = {
    "shardKey": "shard_key",
    "batchSize": "batch_size",
    "fullCount": "full_count",
    "maxRows": "max_rows",
    "maxRuntime": "max_runtime",
    "memoryLimit": "memory_limit",
    "failOnWarning": "fail_on_warning",
    "asOf": "as_of",
    "consistency": "consistency",
}


class Run:
    def __init__(self, case: Step) -> None:
        options = case.get("client", {})
        if "user" in options:
            options["auth"] = (options.pop("user"), options.pop("password"))
        if "renewed_token" in options:
            renewed = options.pop("renewed_token")
            options["renew_token"] = lambda: renewed
        if "operator" in options:
            options["operator"] = options["operator"]["folder"]
        self.client = ThemisClient(case["endpoints"], case["namespace"], **options)
        self.saved: dict[str, Any] = {}
        self.open: dict[str, Transaction] = {}
        self.live: dict[str, Any] = {}

    def attempt(self, step: Step) -> Any:
        """Runs a step and returns its result. An error is returned as a value, not raised."""
        try:
            return self.run(step, self.open.get(step.get("in", ""), self.client))
        except ThemisError as error:
            facts: Step = {"code": error.code, "kind": error.kind, "retryable": error.retryable}
            facts["message"] = str(error)
            if error.position is not None:
                facts["position"] = error.position._asdict()
            return {"error": facts}
        except Exception as error:
            return {"error": {"code": f"untyped: {error!r}"}}

    def run(self, step: Step, scope: ThemisClient | Transaction) -> Any:
        args = self.resolve(step)
        result = getattr(self, "do_" + args.pop("do"))(scope, args)
        if "save" in step:
            self.saved[step["save"]] = result
        return result

    def resolve(self, value: Any) -> Any:
        if isinstance(value, str) and value.startswith("$"):
            name, *members = value[1:].split(".")
            found = self.saved[name]
            for member in members:
                found = found[int(member) if isinstance(found, list) else member]
            return found
        if isinstance(value, list):
            return [self.resolve(each) for each in cast("list[Any]", value)]
        if not isinstance(value, dict):
            return value
        members = cast("Step", value)
        if "$value" in members:
            return INEXPRESSIBLE[members["$value"]]
        return {
            name: each if name == "steps" else self.resolve(each) for name, each in members.items()
        }

    def cursor(self, scope: ThemisClient | Transaction, args: Step) -> Cursor:
        options = {OPTIONS[name]: value for name, value in args.get("options", {}).items()}
        return scope.query(args["query"], args.get("params"), options=QueryOptions(**options))

    def do_uuid_of_key(self, _: Any, args: Step) -> Any:
        return uuid_of_key(args["namespace"], args["key"])

    def do_token_of_uuid(self, _: Any, args: Step) -> Any:
        return token_of_uuid(args["uuid"])

    def do_parse_urn(self, _: Any, args: Step) -> Any:
        return parse_urn(args["urn"])._asdict()

    def do_create_collection(self, _: Any, args: Step) -> Any:
        self.client.create_collection(
            **args["spec"], if_not_exists=args.get("if_not_exists", False)
        )

    def do_colocate(self, _: Any, args: Step) -> None:
        self.client.colocate()

    def do_collections(self, _: Any, args: Step) -> Any:
        return sorted(each["name"] for each in self.client.collections())

    def do_get(self, scope: Any, args: Step) -> Any:
        return scope.get(args["ref"])

    def do_put(self, scope: Any, args: Step) -> Any:
        return scope.put(args["ref"], args["document"], **conditions(args))

    def do_patch(self, scope: Any, args: Step) -> Any:
        return scope.patch(args["ref"], args["changes"], **conditions(args))

    def do_delete(self, scope: Any, args: Step) -> Any:
        return scope.delete(args["ref"], **conditions(args))

    def do_insert(self, scope: Any, args: Step) -> Any:
        return scope.collection(args["collection"]).insert(args["document"], **conditions(args))

    def do_batch_get(self, scope: Any, args: Step) -> Any:
        return scope.batch_get(args["refs"])

    def do_batch_put(self, scope: Any, args: Step) -> Any:
        return scope.collection(args["collection"]).batch_put(args["documents"], **conditions(args))

    def do_batch_delete(self, scope: Any, args: Step) -> Any:
        return scope.batch_delete(args["refs"], **conditions(args))

    def do_import(self, scope: Any, args: Step) -> Any:
        return scope.collection(args["collection"]).import_documents(
            args["lines"].encode(), on_duplicate=args.get("on_duplicate", "error")
        )

    def do_count(self, scope: Any, args: Step) -> Any:
        return scope.collection(args["collection"]).info(exact_count=True)["count"]

    def do_create_index(self, scope: Any, args: Step) -> Any:
        return scope.collection(args["collection"]).create_index(**args["spec"])

    def do_indexes(self, scope: Any, args: Step) -> Any:
        return [each["name"] for each in scope.collection(args["collection"]).indexes()]

    def do_drop_index(self, scope: Any, args: Step) -> Any:
        scope.collection(args["collection"]).drop_index(args["index"])

    def do_truncate(self, scope: Any, args: Step) -> Any:
        scope.collection(args["collection"]).truncate()

    def do_drop(self, scope: Any, args: Step) -> Any:
        scope.collection(args["collection"]).drop()

    def do_query(self, scope: Any, args: Step) -> Any:
        return self.cursor(scope, args).all()

    def do_send(self, scope: Any, args: Step) -> Any:
        self.cursor(scope, args)

    def do_read_twice(self, scope: Any, args: Step) -> Any:
        cursor = self.cursor(scope, args)
        cursor.first()
        return cursor.all()

    def do_first(self, scope: Any, args: Step) -> Any:
        return self.cursor(scope, args).first()

    def do_pages(self, scope: Any, args: Step) -> Any:
        sizes: list[int] = []
        for page in self.cursor(scope, args).pages():
            sizes.append(len(page))
            time.sleep(args.get("pause_ms", 0) / 1000)
        return sizes

    def do_take(self, scope: Any, args: Step) -> Any:
        return take(self.cursor(scope, args), args["count"])

    def do_stats(self, scope: Any, args: Step) -> Any:
        cursor = self.cursor(scope, args)
        cursor.all()
        return {**cursor.stats, "warnings": cursor.warnings}

    def do_explain(self, scope: Any, args: Step) -> Any:
        return scope.explain(args["query"], args.get("params"))

    def do_sql(self, scope: Any, args: Step) -> Any:
        result = scope.sql(args["query"], args.get("arguments", []))
        rows = json.loads(json.dumps(result.rows, default=str))
        names = ("columns", "row_count", "command_tag")
        return {"rows": rows, **{name: getattr(result, name) for name in names}}

    def do_token_for(self, _: Any, args: Step) -> Any:
        options = {name: args[name] for name in ("life_seconds", "queries") if name in args}
        token = self.client.token_for(args["role"], args["claims"], **options)
        return self.client.sql(args["query"], [token]).rows[0][0]

    def do_create_graph(self, _: Any, args: Step) -> Any:
        return self.client.create_graph(args["document"])

    def do_create_analyzer(self, _: Any, args: Step) -> Any:
        return self.client.create_analyzer(args["document"])

    def do_backup(self, _: Any, args: Step) -> Any:
        return self.client.backup(full=True)

    def do_backup_job(self, _: Any, args: Step) -> Any:
        return self.client.backup_job(int(args["key"]))

    def do_graphs(self, _: Any, args: Step) -> Any:
        return self.client.graphs()

    def do_drop_graph(self, _: Any, args: Step) -> Any:
        return self.client.drop_graph(args["key"])

    def do_drop_namespace(self, _: Any, args: Step) -> Any:
        return self.client.drop_namespace(args["key"])

    def do_has_namespace(self, _: Any, args: Step) -> Any:
        return args["key"] in self.client.namespaces()

    def do_info(self, _: Any, args: Step) -> Any:
        return self.client.collection(args["collection"]).info()["type"]

    def do_graph_traverse(self, scope: Any, args: Step) -> Any:
        more = {"max_depth": args["max_depth"]} if "max_depth" in args else {}
        return scope.graph_traverse(args["start"], **more, **args.get("place", {}))

    def do_shortest_path(self, scope: Any, args: Step) -> Any:
        return scope.shortest_path(
            args["start"],
            args["target"],
            args.get("weight"),
            k=args.get("k", 1),
            **args.get("place", {}),
        )

    def do_vector_search(self, scope: Any, args: Step) -> Any:
        return scope.vector_search(args["embedding"], args["k"], args.get("filter"))

    def do_search(self, scope: Any, args: Step) -> Any:
        return scope.search(args["query"], filter=args.get("filter"))

    def do_search_page(self, scope: Any, args: Step) -> Any:
        names = ("fields", "fuzzy", "offset", "limit", "facets")
        return scope.search_page(args["query"], **{name: args[name] for name in names})

    def do_hybrid_search(self, scope: Any, args: Step) -> Any:
        return scope.hybrid_search(args["query"], args["embedding"], args["k"])

    def do_ts_put(self, scope: Any, args: Step) -> Any:
        return scope.ts_put(args["collection"], args["times"], args["values"], args.get("tags"))

    def do_ts_query(self, scope: Any, args: Step) -> Any:
        return scope.ts_query(args["collection"], **series(args, "limit"))

    def do_ts_aggregate(self, scope: Any, args: Step) -> Any:
        return scope.ts_aggregate(
            args["collection"], args["functions"], **series(args, "every", "fill")
        )

    def do_begin(self, _: Any, args: Step) -> Any:
        self.open[args["key"]] = self.client.begin(
            isolation=args.get("isolation"), shard_key=args.get("shard_key")
        )

    def do_commit(self, scope: Any, args: Step) -> Any:
        return scope.commit()["state"]

    def do_rollback(self, scope: Any, args: Step) -> Any:
        return scope.rollback()["state"]

    def do_repeat(self, scope: Any, args: Step) -> Any:
        for _ in range(args["count"]):
            for step in args["steps"]:
                self.run(step, scope)

    def do_transaction(self, _: Any, args: Step) -> Any:
        """Runs the steps in a transaction. A step that is marked `once` runs outside the
        transaction, and is skipped when the transaction is retried.
        """
        attempts = 0

        def body(transaction: Transaction) -> None:
            nonlocal attempts
            attempts += 1
            for step in args["steps"]:
                if not step.get("once"):
                    self.run(step, transaction)
                elif attempts == 1:
                    self.run(step, self.client)

        self.client.transaction(body, isolation=args.get("isolation"))
        return attempts

    def do_read_changes(self, _: Any, args: Step) -> Any:
        return self.client.read_changes(
            args.get("after"), collection=args.get("collection"), limit=args.get("limit")
        )

    def do_follow_changes(self, _: Any, args: Step) -> Any:
        changes = self.client.changes(args.get("after"), collection=args.get("collection"))
        return take(changes, args["count"])

    def do_live(self, _: Any, args: Step) -> Any:
        if "query" in args:
            self.live[args["key"]] = self.client.live(args["query"], args["params"])
        return next(rows for rows in self.live[args["key"]] if len(rows) == args["count"])

    def do_request(self, _: Any, args: Step) -> Any:
        return self.client.request(args["method"], args["path"], args.get("json"))

    def do_close(self, _: Any, args: Step) -> Any:
        self.client.close()


def take(items: Iterable[Any], count: int) -> list[Any]:
    return list(islice(items, count))


def series(args: Step, *more: str) -> Step:
    """Builds the arguments shared by the time series steps."""
    names = {"from": "start", "to": "end"}
    known = ("tags", "from", "to", *more)
    return {names.get(name, name): args[name] for name in known if name in args}


def conditions(args: Step) -> Step:
    names = ("if_match", "if_none_match", "idempotency_key")
    return {name: args[name] for name in names if name in args}


def main(path: str) -> None:
    with open(path, encoding="utf-8") as file:
        cases = json.load(file)
    for case in cases:
        run = Run(case)
        results = [run.attempt(step) for step in case["steps"]]
        run.client.close()
        print(json.dumps({"id": case["id"], "results": results}), flush=True)


if __name__ == "__main__":
    main(sys.argv[1])
