//! Transactions and the change feed.

use serde::Deserialize;
use serde_json::json;
use themisdb::{BoxError, ThemisClient};

#[derive(Deserialize)]
struct Account {
    _key: String,
    euros: i64,
}

pub async fn transfer(client: &ThemisClient) -> Result<(), BoxError> {
    let accounts = client.create_collection("accounts").await?;
    let documents = [json!({ "_key": "ada", "euros": 100 }), json!({ "_key": "bob", "euros": 50 })];
    accounts.batch_put(&documents, None).await?;
    client
        .transaction(async |tx| {
            // Runs again after a conflict.
            let ada: Account = tx.get("accounts/ada").await?.ok_or("there is no Ada")?;
            let bob: Account = tx.get("accounts/bob").await?.ok_or("there is no Bob")?;
            tx.patch("accounts/ada", &json!({ "euros": ada.euros - 30 })).await?;
            tx.patch("accounts/bob", &json!({ "euros": bob.euros + 30 })).await?;
            Ok(())
        })
        .await?;
    for each in client.query("FOR a IN accounts SORT a._key RETURN a").all::<Account>().await? {
        println!("{} has {}", each._key, each.euros);
    }
    Ok(())
}

pub async fn change_feed(client: &ThemisClient) -> Result<(), BoxError> {
    let users = client.create_collection("users").await?;
    users.put("ada", &json!({ "age": 36 })).await?;
    users.patch("ada", &json!({ "age": 37 })).await?;
    let first = client.changes(None, Some("users")).next().await?;
    println!("{}", first.operation);
    // After a restart, resume after the last processed change.
    let second = client.changes(Some(&first.token), Some("users")).next().await?;
    println!("{} to {}", second.operation, second.document.unwrap_or_default()["age"]);
    Ok(())
}
