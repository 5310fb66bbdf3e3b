//! AQL: bind parameters, paging, grouping, modifications and time travel.

use futures_util::TryStreamExt;
use serde_json::{Value, json};
use themisdb::{Collection, Result, ThemisClient};

async fn people(client: &ThemisClient) -> Result<Collection> {
    let users = client.create_collection("users").await?;
    let documents = [
        json!({ "_key": "ada", "name": "Ada", "age": 36, "city": "London" }),
        json!({ "_key": "bob", "name": "Bob", "age": 24, "city": "London" }),
        json!({ "_key": "eve", "name": "Eve", "age": 41, "city": "Rome" }),
    ];
    users.batch_put(&documents, None).await?;
    Ok(users)
}

pub async fn bind_values(client: &ThemisClient) -> Result<()> {
    people(client).await?;
    let text = "FOR u IN users FILTER u.age > @age SORT u.name RETURN u.name";
    let names: Vec<String> = client.query(text).bind("age", &25).all().await?;
    println!("{}", names.join(", "));
    Ok(())
}

pub async fn row_by_row(client: &ThemisClient) -> Result<()> {
    let mut rows = client.query("FOR i IN 1..100000 RETURN i").stream::<u32>();
    while let Some(row) = rows.try_next().await? {
        println!("{row}"); // fetches pages as they are needed
        if row == 3 {
            break;
        }
    }
    Ok(())
}

pub async fn groups(client: &ThemisClient) -> Result<()> {
    people(client).await?;
    let text = r#"
        FOR u IN users
          COLLECT city = u.city AGGREGATE people = COUNT(1)
          SORT city
          RETURN CONCAT(city, " ", people)"#;
    for line in client.query(text).all::<String>().await? {
        println!("{line}");
    }
    Ok(())
}

pub async fn upsert(client: &ThemisClient) -> Result<()> {
    client.create_collection("visits").await?;
    let text = "
        UPSERT { _key: @page } INSERT { _key: @page, count: 1 } UPDATE { count: OLD.count + 1 }
          IN visits RETURN NEW.count";
    for _ in 0..3 {
        let count: Option<u32> = client.query(text).bind("page", "home").first().await?;
        println!("{}", count.unwrap_or_default());
    }
    Ok(())
}

pub async fn time_travel(client: &ThemisClient) -> Result<()> {
    let prices = client.create_collection("prices").await?;
    let before = prices.put("tea", &json!({ "euros": 2 })).await?;
    prices.patch("tea", &json!({ "euros": 3 })).await?;
    let text = "FOR p IN prices RETURN p.euros";
    let now: Option<Value> = client.query(text).first().await?;
    let then: Option<Value> = client.query(text).option("asOf", before.rev).first().await?;
    println!("{}, before {}", now.unwrap_or_default(), then.unwrap_or_default());
    Ok(())
}
