//! Language-specific tests. Behavior shared by all clients is tested in `conformance/sdk`.

use std::sync::atomic::{AtomicU32, Ordering};
use std::task::Poll;
use std::time::Duration;

use serde_json::{Value, json};
use themisdb::{BoxError, Bytes, ErrorCode, Protocol, ThemisClient};
use tokio::io::{AsyncReadExt, AsyncWriteExt};

const LONG_QUERY: &str = "FOR a IN 1..30000 FOR b IN 1..30000 FILTER a * b < 0 RETURN 1";

/// A client for a namespace without data; `None` if there is no server.
fn client(protocol: Protocol) -> Option<ThemisClient> {
    static COUNT: AtomicU32 = AtomicU32::new(0);
    let url = std::env::var("THEMIS_URL").ok()?;
    let number = COUNT.fetch_add(1, Ordering::Relaxed);
    let namespace = format!("rust_{}_{number}", std::process::id());
    Some(ThemisClient::builder(url).namespace(namespace).protocol(protocol).build().unwrap())
}

#[tokio::test]
async fn tasks_that_change_one_document_all_succeed() {
    let Some(client) = client(Protocol::Auto) else { return };
    client.create_collection("c").await.unwrap().put("counter", &json!({ "n": 0 })).await.unwrap();
    let increment = |client: ThemisClient| async move {
        client
            .transaction(async |tx| {
                let counter: Value = tx.get("c/counter").await?.ok_or("no counter")?;
                tx.patch("c/counter", &json!({ "n": counter["n"].as_u64().unwrap() + 1 })).await?;
                Ok::<_, BoxError>(())
            })
            .await
    };
    let tasks: Vec<_> = (0..12).map(|_| tokio::spawn(increment(client.clone()))).collect();
    for task in tasks {
        task.await.unwrap().unwrap();
    }
    assert_eq!(client.get::<Value>("c/counter").await.unwrap().unwrap()["n"], 12);
}

#[tokio::test]
async fn an_error_of_ones_own_rolls_back() {
    let Some(client) = client(Protocol::Auto) else { return };
    client.create_collection("c").await.unwrap();
    let outcome: Result<(), BoxError> = client
        .transaction(async |tx| {
            tx.put("c/a", &json!({})).await?;
            Err("changed my mind".into())
        })
        .await;
    assert_eq!(outcome.unwrap_err().to_string(), "changed my mind");
    assert_eq!(client.get::<Value>("c/a").await.unwrap(), None);
}

#[tokio::test]
async fn dropping_a_call_ends_its_query_on_the_server() {
    for client in [Protocol::Http, Protocol::Frames].into_iter().filter_map(client) {
        let is_running = async || {
            let response = client.request("GET", "/queries", None).await.unwrap();
            response["queries"] != json!([])
        };
        let query = tokio::spawn(client.query(LONG_QUERY).all::<u32>());
        while !is_running().await {}
        query.abort();
        while is_running().await {}
    }
}

#[tokio::test]
async fn the_deadline_holds_though_the_server_keeps_sending() {
    let server = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = server.local_addr().unwrap().to_string();
    tokio::spawn(async move {
        let (mut socket, _) = server.accept().await.unwrap();
        let _ = socket.read(&mut [0; 4096]).await;
        let _ = socket.write_all(b"HTTP/1.1 200 OK\r\ncontent-length: 100000000\r\n\r\n").await;
        while socket.write_all(b" ").await.is_ok() {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    });
    let client = ThemisClient::builder(address).timeout(Duration::from_millis(200)).build().unwrap();
    let error = client.get::<Value>("c/a").await.unwrap_err();
    assert_eq!(error.code(), ErrorCode::RequestTimeout);
}

#[test]
fn an_address_that_is_none_is_refused() {
    let error = ThemisClient::new("ftp://somewhere").err().unwrap();
    assert_eq!(error.code(), ErrorCode::InvalidField);
}

#[tokio::test]
async fn long_responses_of_many_tasks_are_not_mixed_up() {
    let Some(client) = client(Protocol::Frames) else { return };
    let text = "FOR i IN 1..30 RETURN REPEAT(TO_STRING(@n), 50000)";
    let tasks: Vec<_> =
        (0..6).map(|n| tokio::spawn(client.query(text).bind("n", &n).all::<String>())).collect();
    for (n, task) in tasks.into_iter().enumerate() {
        assert!(task.await.unwrap().unwrap() == vec![n.to_string().repeat(50000); 30]);
    }
}

#[test]
fn a_client_outlives_the_runtime_that_opened_its_connection() {
    let Some(client) = client(Protocol::Frames) else { return };
    for _ in 0..2 {
        tokio::runtime::Runtime::new().unwrap().block_on(client.collections()).unwrap();
    }
}

/// Web frameworks spawn their handlers, so a transaction that borrows its arguments must be
/// `Send`.
#[tokio::test]
async fn a_transaction_that_borrows_can_be_spawned() {
    async fn echo(client: &ThemisClient, text: &str) -> Result<Vec<String>, BoxError> {
        client.transaction(async |tx| Ok(tx.query("RETURN @text").bind("text", text).all().await?)).await
    }
    let Some(client) = client(Protocol::Auto) else { return };
    assert_eq!(tokio::spawn(async move { echo(&client, "a").await }).await.unwrap().unwrap(), ["a"]);
}

#[tokio::test]
async fn a_page_that_failed_is_not_skipped() {
    let Some(client) = client(Protocol::Auto) else { return };
    let query = client.query("FOR i IN [1, 'two', 3] RETURN i").timeout(Duration::MAX);
    let mut rows = query.batch_size(1).rows::<u32>();
    assert_eq!(rows.next_page().await.unwrap(), Some(vec![1]));
    assert_eq!(rows.next_page().await.unwrap_err().code(), ErrorCode::InvalidField);
    assert_eq!(rows.next_page().await.unwrap_err().code(), ErrorCode::CursorLost);
}

#[tokio::test]
async fn a_call_that_is_dropped_at_any_point_leaves_no_transaction_or_cursor_open() {
    for client in [Protocol::Http, Protocol::Frames].into_iter().filter_map(client) {
        // A first page that does not match its type hides the id of the cursor too.
        client.query("FOR i IN 1..5000 RETURN i").all::<String>().await.unwrap_err();
        for polls in 1..16 {
            let mut work = Box::pin(async {
                client.query("FOR i IN 1..5000 RETURN i").await?;
                client.transaction(async |tx| Ok(tx.query("RETURN 1").await?)).await
            });
            let mut left = polls;
            std::future::poll_fn(|context| {
                left -= 1;
                if work.as_mut().poll(context).is_ready() || left == 0 {
                    Poll::Ready(())
                } else {
                    Poll::Pending
                }
            })
            .await;
        }
        let url = format!("{}/metrics", std::env::var("THEMIS_URL").unwrap());
        let is_none_open = async || {
            let text = themisdb::reqwest::get(&url).await.unwrap().text().await.unwrap();
            // The metric of cursors would include those of other tests, whereas this lists one namespace.
            client.request("GET", "/queries", None).await.unwrap()["queries"] == json!([])
                && text
                    .lines()
                    .any(|line| line.starts_with("themis_transactions_open") && line.ends_with(" 0"))
        };
        let wait = async {
            while !is_none_open().await {
                tokio::time::sleep(Duration::from_millis(50)).await;
            }
        };
        tokio::time::timeout(Duration::from_secs(20), wait).await.unwrap();
    }
}

#[tokio::test]
async fn bytes_come_back_from_an_added_column() {
    let Some(client) = client(Protocol::Auto) else { return };
    let spec = json!({ "name": "c", "model": "relational", "columns": [{ "name": "n", "type": "decimal" }] });
    client.request("POST", "/collections", Some(&spec)).await.unwrap();
    let rows = client.collection("c");
    rows.alter(&json!({ "addColumns": [{ "name": "b", "type": "bytes" }] })).await.unwrap();
    rows.put("a", &json!({ "n": "1.50", "b": Bytes(vec![0, 255]) })).await.unwrap();
    let found = client.query("FOR r IN c RETURN [r.n, r.b]").all::<(String, Bytes)>().await.unwrap();
    assert_eq!(found, [("1.5".to_owned(), Bytes(vec![0, 255]))]);
}

#[tokio::test]
async fn an_edge_without_the_weight_has_the_default_weight() {
    let Some(client) = client(Protocol::Auto) else { return };
    client.create_collection("v").await.unwrap();
    client.request("POST", "/collections", Some(&json!({ "name": "e", "type": "edge" }))).await.unwrap();
    client.query("FOR _key IN ['a', 'b'] INSERT { _key } INTO v").await.unwrap();
    client.put("e/e", &json!({ "_from": "v/a", "_to": "v/b" })).await.unwrap();
    let paths = client.shortest_path("v/a", "v/b").weight("km").default_weight(4.0).await.unwrap();
    assert_eq!(json!(paths[0].weight), json!(4.0));
}

#[tokio::test]
async fn sql_fills_structs_by_name_and_tuples_by_position() {
    #[derive(Debug, PartialEq, serde::Deserialize)]
    struct Pair {
        a: u32,
        b: u32,
    }
    let Some(client) = client(Protocol::Auto) else { return };
    let items = client.create_collection("items").await.unwrap();
    client.batch_put(&["items/x", "items/y"].map(|id| json!({ "ref": id, "entity": {} }))).await.unwrap();
    items.batch_delete(&["x"]).await.unwrap();
    let text = "SELECT 2 AS b, count(*) AS a FROM items";
    assert_eq!(client.sql::<Pair, _>(text, &()).await.unwrap().rows, [Pair { a: 1, b: 2 }]);
    assert_eq!(client.sql::<(u32, u32), _>(text, &()).await.unwrap().rows, [(2, 1)]);
}
