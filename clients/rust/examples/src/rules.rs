//! Constraints and error handling.

use serde_json::{Value, json};
use themisdb::{Result, ThemisClient};

pub async fn schema(client: &ThemisClient) -> Result<()> {
    let rule = json!({ "type": "object", "required": ["name"] });
    let spec = json!({ "name": "people", "schema": { "rule": rule, "level": "strict" } });
    let people = client.create_collection_with(&spec, false).await?;
    if let Err(error) = people.put("ada", &json!({ "born": 1815 })).await {
        println!("{}", error.code_text());
    }
    Ok(())
}

pub async fn unique_values(client: &ThemisClient) -> Result<()> {
    let users = client.create_collection("users").await?;
    users.create_index(&json!({ "fields": ["email"], "unique": true })).await?;
    users.put("ada", &json!({ "email": "ada@example.org" })).await?;
    if let Err(error) = users.put("eve", &json!({ "email": "ada@example.org" })).await {
        println!("{}", error.code_text());
    }
    Ok(())
}

pub async fn errors(client: &ThemisClient) -> Result<()> {
    if let Err(error) = client.query("FOR u IN users\nRETURN u.").all::<Value>().await {
        let line = error.position().map_or(0, |position| position.line);
        println!("{} in line {line}", error.code_text());
    }
    Ok(())
}
