use std::collections::HashMap;
use std::time::Duration;

use futures_util::{StreamExt, TryStreamExt};
use serde_json::{Map, Value, json};
use themisdb::{
    BatchResult, BoxError, Change, Direction, Document, Error, LiveQuery, Protocol, Query, Result, Search,
    SearchHit, Series, SeriesColumns, SeriesRead, Session, ThemisClient, Transaction, Urn, Write,
    WriteResult, token_of_uuid, uuid_of_key,
};

use crate::step::{Special, Step};

/// The state of one test case: its client, its open transactions, and the results that later steps refer to.
pub struct Run {
    client: ThemisClient,
    saved: HashMap<String, Value>,
    open: HashMap<String, Transaction>,
    live: HashMap<String, LiveQuery<Value>>,
    /// The session of each transaction, kept after the transaction has ended.
    sessions: HashMap<String, Session>,
}

impl Run {
    pub fn new(case: &Value) -> Result<Self> {
        let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
        let endpoints = case["endpoints"].as_array().expect("a case has endpoints");
        let mut builder = ThemisClient::builder(text(&endpoints[0])).namespace(text(&case["namespace"]));
        for other in &endpoints[1..] {
            builder = builder.endpoint(text(other));
        }
        let options = &case["client"];
        if let Some(count) = options["attempts_max"].as_u64() {
            builder = builder.attempts_max(u32::try_from(count).unwrap_or(u32::MAX));
        }
        if options["session"] == true {
            builder = builder.session();
        }
        if let Some(is_on) = options["spread_reads"].as_bool() {
            builder = builder.spread_reads(is_on);
        }
        if let Some(consistency) = options["consistency"].as_str() {
            builder = builder.consistency(consistency);
        }
        if options["token"].is_string() {
            let token = text(&options["token"]);
            builder = builder.token(move || token.clone());
        }
        if options["renewed_token"].is_string() {
            let token = text(&options["renewed_token"]);
            builder = builder.renew_token(move || std::future::ready(Ok(token.clone())));
        }
        builder =
            builder.protocol(if options["protocol"] == "frames" { Protocol::Frames } else { Protocol::Http });
        if let Some(folder) = options["operator"]["folder"].as_str() {
            builder = builder.operator(folder)?;
        }
        if options["certs"].is_string() {
            builder = builder.certs(text(&options["certs"]));
        }
        if let Some(user) = options["user"].as_str() {
            builder = builder.login(user, &text(&options["password"]));
        }
        Ok(Self {
            client: builder.build()?,
            saved: HashMap::new(),
            open: HashMap::new(),
            live: HashMap::new(),
            sessions: HashMap::new(),
        })
    }

    /// Runs a step and returns its result. An error is converted to a value.
    pub async fn attempt(&mut self, source: &Value) -> Value {
        let step = Step::new(source, &self.saved);
        let result = match step.text("do") {
            "begin" => self.begin(&step).await,
            "commit" | "rollback" => self.end(&step).await,
            "live" => self.next_result(&step).await,
            "repeat" => self.repeat(&step).await,
            "token_for" => self.token_for(&step).await,
            "transaction" => self.transaction(&step).await,
            _ => {
                let transaction = step.given("in").and_then(|name| self.sessions.get(name));
                let scope: &Session = transaction.unwrap_or(&self.client);
                invoke(&self.client, scope, &step).await
            }
        };
        let value = result.unwrap_or_else(|error| json!({ "error": facts(&error) }));
        if let Some(name) = step.given("save") {
            self.saved.insert(name.to_owned(), value.clone());
        }
        value
    }

    async fn begin(&mut self, step: &Step) -> Result<Value> {
        let mut options = json!({});
        for name in ["isolation", "shard_key"] {
            if let Some(value) = step.given(name) {
                options[name] = json!(value);
            }
        }
        let transaction = self.client.begin(&options).await?;
        self.sessions.insert(step.text("key").to_owned(), Session::clone(&transaction));
        self.open.insert(step.text("key").to_owned(), transaction);
        Ok(Value::Null)
    }

    async fn end(&mut self, step: &Step) -> Result<Value> {
        let transaction = self.open.remove(step.text("in")).expect("an earlier step opened it");
        if step.text("do") == "commit" {
            transaction.commit().await.map(|()| json!("committed"))
        } else {
            transaction.rollback().await.map(|()| json!("rolled-back"))
        }
    }

    async fn token_for(&self, step: &Step) -> Result<Value> {
        let mut request = self.client.token_for(step.text("role"), step.value("claims").clone());
        if let Some(seconds) = step.number("life_seconds") {
            request = request.life(Duration::from_secs(seconds.into()));
        }
        if let Some(queries) = step.value("queries").as_array() {
            request = request.queries(queries.clone());
        }
        let mut result = self.client.sql::<(Value,), _>(step.text("query"), &(request.await?,)).await?;
        Ok(result.rows.remove(0).0)
    }

    async fn next_result(&mut self, step: &Step) -> Result<Value> {
        if let Some(query) = step.given("query") {
            self.live.insert(step.text("key").to_owned(), self.client.live(query, step.value("params"))?);
        }
        let results = self.live.get_mut(step.text("key")).expect("an earlier step subscribed");
        loop {
            let rows = results.next().await?;
            if *step.value("count") == rows.len() {
                return Ok(json!(rows));
            }
        }
    }

    async fn repeat(&self, step: &Step) -> Result<Value> {
        for _ in 0..step.number("count").unwrap_or(0) {
            for source in step.value("steps").as_array().into_iter().flatten() {
                invoke(&self.client, &self.client, &Step::new(source, &self.saved)).await?;
            }
        }
        Ok(Value::Null)
    }

    /// Runs the steps in a transaction. A step that is marked `once` runs outside the transaction, and is
    /// skipped when the transaction is retried.
    async fn transaction(&self, step: &Step) -> Result<Value> {
        let attempts = std::cell::Cell::new(0);
        let options = step.given("isolation").map_or(json!({}), |level| json!({ "isolation": level }));
        let outcome = self
            .client
            .transaction_with(&options, async |transaction| {
                attempts.set(attempts.get() + 1);
                for source in step.value("steps").as_array().into_iter().flatten() {
                    let inner = Step::new(source, &self.saved);
                    if *inner.value("once") != true {
                        invoke(&self.client, transaction, &inner).await?;
                    } else if attempts.get() == 1 {
                        invoke(&self.client, &self.client, &inner).await?;
                    }
                }
                Ok(())
            })
            .await;
        match outcome {
            Ok(()) => Ok(json!(attempts.get())),
            Err(error) => Err(typed(error)),
        }
    }
}

fn typed(error: BoxError) -> Error {
    *error.downcast::<Error>().expect("the steps fail with errors of the client only")
}

#[allow(clippy::too_many_lines)] // One arm for each step.
async fn invoke(client: &ThemisClient, scope: &Session, step: &Step) -> Result<Value> {
    let reference = step.text("ref");
    let collection = scope.collection(step.text("collection"));
    let value = match step.text("do") {
        "uuid_of_key" => json!(uuid_of_key(step.text("namespace"), step.text("key")).to_string()),
        "token_of_uuid" => json!(token_of_uuid(step.text("uuid"))),
        "parse_urn" => {
            let Urn { model, namespace, collection, uuid } = step.text("urn").parse()?;
            json!({
                "model": model, "namespace": namespace, "collection": collection, "uuid": uuid.to_string(),
            })
        }
        "create_collection" => {
            client.create_collection_with(step.value("spec"), *step.value("if_not_exists") == true).await?;
            Value::Null
        }
        "create_graph" => client.create_graph(step.value("document")).await?,
        "create_analyzer" => client.create_analyzer(step.value("document")).await?,
        "graphs" => json!(client.graphs().await?),
        "backup" => client.backup(true).await?,
        "backup_job" => client.backup_job(step.text("key").parse().expect("a job id")).await?,
        "drop_graph" => json!(client.drop_graph(step.text("key")).await?),
        "drop_namespace" => json!(client.drop_namespace(step.text("key")).await?),
        "has_namespace" => json!(client.namespaces().await?.iter().any(|name| name == step.text("key"))),
        "info" => client.collection(step.text("collection")).info().await?["type"].take(),
        "colocate" => json!(client.colocate().await?),
        "collections" => json!(client.collections().await?),
        "get" => json!(scope.get::<Value>(reference).await?),
        "put" => written(with(scope.put(reference, &Special(step.value("document"))), step).await?),
        "patch" => written(with(scope.patch(reference, &Special(step.value("changes"))), step).await?),
        "delete" => written(with(scope.delete(reference), step).await?),
        "insert" => written(collection.insert(step.value("document")).await?),
        "batch_get" => json!(scope.batch_get::<Document, _>(&step.texts("refs")).await?),
        "batch_put" => {
            let documents = step.value("documents").as_array().expect("documents are a list");
            batch(collection.batch_put(documents, step.given("idempotency_key")).await?)
        }
        "batch_delete" => batch(scope.batch_delete(&step.texts("refs")).await?),
        "import" => {
            let on_duplicate = step.given("on_duplicate").unwrap_or("error");
            let response = collection.import_lines(step.text("lines").to_owned(), on_duplicate).await?;
            let errors = response.errors.iter();
            json!({
                "lines": response.lines, "created": response.created, "updated": response.updated,
                "ignored": response.ignored, "failed": response.failed,
                "errors": errors.map(|(line, error)| json!({ "line": line, "error": code(error) })).collect::<Vec<_>>(),
            })
        }
        "count" => json!(collection.count().await?),
        "create_index" => collection.create_index(step.value("spec")).await?,
        "indexes" => collection.indexes().await?.iter().map(|index| index["name"].clone()).collect(),
        "drop_index" => json!(collection.drop_index(step.text("index")).await?),
        "truncate" => json!(collection.truncate().await?),
        "drop" => json!(collection.drop().await?),
        "query" => json!(query(scope, step).all::<Value>().await?),
        "send" => json!(query(scope, step).await?),
        "first" => json!(query(scope, step).first::<Value>().await?),
        "pages" => {
            let mut rows = query(scope, step).rows::<Value>();
            let mut sizes = Vec::new();
            while let Some(page) = rows.next_page().await? {
                sizes.push(page.len());
                tokio::time::sleep(Duration::from_millis(step.number("pause_ms").unwrap_or(0).into())).await;
            }
            json!(sizes)
        }
        "take" => {
            let count = step.number("count").unwrap_or(0) as usize;
            let rows: Vec<Value> = query(scope, step).stream().take(count).try_collect().await?;
            until_closed(client).await?;
            json!(rows)
        }
        "stats" => {
            let mut rows = query(scope, step).rows::<Value>();
            while rows.next_page().await?.is_some() {}
            let mut stats = rows.stats().clone();
            stats["warnings"] = rows.warnings().clone();
            stats
        }
        "sql" => {
            let result = scope.sql::<Value, _>(step.text("query"), step.value("arguments")).await?;
            let columns =
                result.columns.iter().map(|each| json!({ "name": each.name, "type": each.sql_type }));
            json!({
                "columns": columns.collect::<Value>(),
                "rows": result.rows,
                "row_count": result.row_count,
                "command_tag": result.command_tag,
            })
        }
        "explain" => query(scope, step).explain().await?,
        "graph_traverse" => {
            let mut walk = scope.graph_traverse(step.text("start"), step.number("max_depth").unwrap_or(3));
            let place = step.value("place");
            if let Some(name) = place["edge_type"].as_str() {
                walk = walk.edge_type(name);
            }
            if place["direction"] == "inbound" {
                walk = walk.direction(Direction::Inbound);
            }
            json!(walk.await?)
        }
        "shortest_path" => {
            let mut search = scope.shortest_path(step.text("start"), step.text("target"));
            if let Some(weight) = step.given("weight") {
                search = search.weight(weight);
            }
            let paths = search.k(step.number("k").unwrap_or(1)).await?;
            let path = |path: &themisdb::GraphPath| json!({ "nodes": path.nodes, "edges": path.edges, "weight": path.weight });
            paths.iter().map(path).collect()
        }
        "vector_search" => {
            found(scope.vector_search(&embedding(step), step.number("k").unwrap_or(10)), step).await?
        }
        "search" => found(scope.search(step.text("query")), step).await?,
        "search_page" => search_page(scope.search(step.text("query")), step).await?,
        "hybrid_search" => {
            let (query, top_k) = (step.text("query"), step.number("k").unwrap_or(10));
            found(scope.hybrid_search(query, &embedding(step), top_k), step).await?
        }
        "ts_put" => {
            let times = step.value("times").as_array().into_iter().flatten().filter_map(Value::as_i64);
            let points: Vec<(i64, f64)> = times.zip(step.doubles("values")).collect();
            let response = scope.ts_put(step.text("collection"), step.value("tags"), &points).await?;
            let refused = response.refused.iter();
            let refused: Value =
                refused.map(|(point, error)| json!({ "point": point, "error": code(error) })).collect();
            json!({ "written": response.written, "refused": refused })
        }
        "ts_query" => {
            let series = range(scope.ts_query(step.text("collection")), step).await?;
            let one = |each: &Series| json!({ "tags": each.tags, "times": each.times, "values": each.values, "has_more": each.has_more });
            series.iter().map(one).collect()
        }
        "ts_aggregate" => {
            let read = scope.ts_aggregate(step.text("collection"), &step.texts("functions"));
            let read = step.given("every").into_iter().fold(read, |read, every| read.every(every));
            let groups = range(read, step).await?;
            let one = |each: &SeriesColumns| json!({ "tags": each.tags, "times": each.times, "columns": each.columns });
            groups.iter().map(one).collect()
        }
        "read_changes" => {
            let (after, collection) = (step.given("after"), step.given("collection"));
            let page = client.read_changes(after, collection, step.number("limit"), Duration::ZERO).await?;
            let changes: Vec<Value> = page.changes.iter().map(change).collect();
            json!({ "changes": changes, "next": page.next, "has_more": page.has_more })
        }
        "follow_changes" => {
            let mut feed = client.changes(step.given("after"), step.given("collection"));
            let mut seen = Vec::new();
            for _ in 0..step.number("count").unwrap_or(0) {
                seen.push(change(&feed.next().await?));
            }
            json!(seen)
        }
        "request" => {
            let json = Some(step.value("json")).filter(|json| !json.is_null());
            scope.request(step.text("method"), step.text("path"), json).await?
        }
        "close" => {
            client.close();
            Value::Null
        }
        other => panic!("unknown step {other}"),
    };
    Ok(value)
}

fn embedding(step: &Step) -> Vec<f32> {
    #[allow(clippy::cast_possible_truncation)] // Vectors are made of short numbers.
    step.doubles("embedding").map(|each| each as f32).collect()
}

/// Builds the arguments shared by the time series steps.
fn range<T>(mut read: SeriesRead<T>, step: &Step) -> SeriesRead<T> {
    for (name, value) in step.value("tags").as_object().into_iter().flatten() {
        read = read.tag(name, value.clone());
    }
    for name in ["from", "to", "limit", "fill"] {
        if !step.value(name).is_null() {
            read = read.option(name, step.value(name).clone());
        }
    }
    read
}

async fn search_page(search: Search, step: &Step) -> Result<Value> {
    let names = |name| {
        step.value(name).as_array().into_iter().flatten().filter_map(Value::as_str).collect::<Vec<_>>()
    };
    let (offset, limit) = (step.number("offset").unwrap_or(0), step.number("limit").unwrap_or(10));
    let page = search.fields(&names("fields")).fuzzy().page(offset, limit, &names("facets")).await?;
    let results: Value = page.results.iter().map(hit_value).collect();
    let count = |each: &themisdb::FacetCount| json!({ "value": each.value, "count": each.count });
    let facets: Document =
        page.facets.iter().map(|(name, counts)| (name.clone(), counts.iter().map(count).collect())).collect();
    Ok(json!({ "results": results, "total": page.total, "facets": facets }))
}

async fn found(search: Search, step: &Step) -> Result<Value> {
    let filter = Some(step.value("filter")).filter(|filter| !filter.is_null());
    let hits = filter.into_iter().fold(search, |search, filter| search.filter(filter.clone())).await?;
    Ok(hits.iter().map(hit_value).collect())
}

fn hit_value(hit: &SearchHit) -> Value {
    let highlights = Some(&hit.highlights).filter(|each| !each.is_empty());
    json!({ "urn": hit.urn, "uuid": hit.uuid, "score": hit.score, "entity": hit.entity, "highlights": highlights })
}

/// Waits until no cursor is open, because a dropped stream closes its cursor in the background.
async fn until_closed(client: &ThemisClient) -> Result<()> {
    while client.request("GET", "/queries", None).await?["queries"] != json!([]) {
        tokio::task::yield_now().await;
    }
    Ok(())
}

fn query(scope: &Session, step: &Step) -> Query {
    let members = |name: &str| step.value(name).as_object().cloned().unwrap_or_else(Map::new);
    let mut query = scope.query(step.text("query"));
    for (name, value) in members("params") {
        query = query.bind(&name, &Special(&value));
    }
    for (name, value) in members("options") {
        query = query.option(&name, value);
    }
    query
}

fn with(mut write: Write, step: &Step) -> Write {
    if let Some(rev) = step.given("if_match") {
        write = write.if_match(rev);
    }
    if step.given("if_none_match").is_some() {
        write = write.if_absent();
    }
    if let Some(key) = step.given("idempotency_key") {
        write = write.idempotency_key(key);
    }
    write
}

fn written(result: WriteResult) -> Value {
    let WriteResult { key, id, rev, urn, created } = result;
    json!({ "_key": key, "_id": id, "_rev": rev, "_urn": urn, "created": created })
}

fn batch(result: BatchResult) -> Value {
    let item = |item: Result<WriteResult>| match item {
        Ok(result) => written(result),
        Err(error) => json!({ "error": code(&error) }),
    };
    let items: Vec<Value> = result.items.into_iter().map(item).collect();
    json!({ "results": items, "written": result.written, "failed": result.failed })
}

fn change(change: &Change) -> Value {
    json!({
        "token": change.token, "timestamp": change.timestamp, "operation": change.operation,
        "namespace": change.namespace, "collection": change.collection, "urn": change.urn,
        "key": change.key, "primary_key": change.primary_key, "previous": change.previous,
        "document": change.document, "previous_rev": change.previous_rev,
    })
}

fn code(error: &Error) -> Value {
    json!({ "code": error.code_text() })
}

fn facts(error: &Error) -> Value {
    let mut facts = code(error);
    facts["message"] = json!(error.message());
    facts["kind"] = json!(error.kind().as_str());
    facts["retryable"] = json!(error.is_retryable());
    if let Some(position) = error.position() {
        facts["position"] =
            json!({ "line": position.line, "column": position.column, "offset": position.offset });
    }
    facts
}
