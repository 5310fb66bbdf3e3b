//! Documents: single and batch operations, and concurrent updates.

use std::fmt::Write;

use serde::{Deserialize, Serialize};
use serde_json::json;
use themisdb::{Document, ErrorCode, Result, ThemisClient};

#[derive(Serialize, Deserialize)]
struct User {
    name: String,
    age: u32,
}

pub async fn write_and_read(client: &ThemisClient) -> Result<()> {
    let users = client.create_collection("users").await?;
    users.put("ada", &User { name: "Ada".into(), age: 36 }).await?;
    users.patch("ada", &json!({ "age": 37 })).await?; // merges; put() replaces
    if let Some(User { name, age }) = users.get("ada").await? {
        println!("{name} is {age}");
    }
    users.delete("ada").await?;
    println!("{}", if users.get::<User>("ada").await?.is_some() { "found" } else { "gone" });
    Ok(())
}

pub async fn many_at_once(client: &ThemisClient) -> Result<()> {
    let users = client.create_collection("users").await?;
    let documents = [json!({ "_key": "ada" }), json!({ "_key": "" }), json!({ "_key": "bob" })];
    let response = users.batch_put(&documents, None).await?;
    let errors = response.items.iter().filter_map(|each| each.as_ref().err());
    let codes: Vec<&str> = errors.map(|error| error.code_text()).collect();
    println!("{} written, failed: {}", response.written, codes.join(", "));
    let found: Vec<Option<Document>> = users.batch_get(&["ada", "tim"]).await?;
    let state = |at: usize| if found[at].is_some() { "is there" } else { "is missing" };
    println!("ada {}, tim {}", state(0), state(1));
    Ok(())
}

pub async fn bulk_import(client: &ThemisClient) -> Result<()> {
    let numbers = client.create_collection("numbers").await?;
    let lines = (0..1000).fold(String::new(), |mut lines, n| {
        let _ = writeln!(lines, "{}", json!({ "n": n }));
        lines
    });
    let response = numbers.import_lines(lines, "error").await?;
    println!("{} created", response.created);
    Ok(())
}

pub async fn conditional_write(client: &ThemisClient) -> Result<()> {
    let users = client.create_collection("users").await?;
    let read = users.put("ada", &json!({ "age": 36 })).await?;
    users.patch("ada", &json!({ "age": 37 })).await?; // a concurrent update
    match users.patch("ada", &json!({ "age": 40 })).if_match(&read.rev).await {
        Err(error) if error.code() == ErrorCode::PreconditionFailed => println!("changed meanwhile"),
        other => drop(other?),
    }
    Ok(())
}

pub async fn idempotent_write(client: &ThemisClient) -> Result<()> {
    let orders = client.create_collection("orders").await?;
    for _ in 0..2 {
        // Simulates a duplicate submission, such as a double click.
        orders.batch_put(&[json!({ "item": "book" })], Some("cart-17")).await?;
    }
    println!("{} order", orders.count().await?);
    Ok(())
}

pub async fn large_integers(client: &ThemisClient) -> Result<()> {
    let things = client.create_collection("things").await?;
    things.put("a", &json!({ "n": 9_007_199_254_740_993_i64 })).await?;
    if let Some(thing) = things.get::<Document>("a").await? {
        println!("{}", thing["n"]);
    }
    Ok(())
}
