//! Graphs, vector search, full-text search, time series and geospatial queries.

use serde_json::json;
use themisdb::{Collection, Result, ThemisClient};

pub async fn graph(client: &ThemisClient) -> Result<()> {
    let people = client.create_collection("people").await?;
    people.batch_put(&["ada", "bob", "eve"].map(|key| json!({ "_key": key })), None).await?;
    let knows = client.create_collection_with(&json!({ "name": "knows", "type": "edge" }), false).await?;
    knows.insert(&json!({ "_from": "people/ada", "_to": "people/bob", "years": 3 })).await?;
    knows.insert(&json!({ "_from": "people/bob", "_to": "people/eve", "years": 4 })).await?;
    println!("{} people", client.graph_traverse("people/ada", 2).await?.len());
    for path in client.shortest_path("people/ada", "people/eve").weight("years").await? {
        println!("{} steps, {} years", path.edges.len(), path.weight);
    }
    Ok(())
}

async fn vector_collection(client: &ThemisClient, name: &str) -> Result<Collection> {
    let spec = json!({ "name": name, "model": "vector", "vector": { "dimension": 2 } });
    client.create_collection_with(&spec, false).await
}

pub async fn vectors(client: &ThemisClient) -> Result<()> {
    let words = vector_collection(client, "words").await?;
    words.put("cat", &json!({ "embedding": [1, 0.1] })).await?;
    words.put("car", &json!({ "embedding": [0.1, 1] })).await?;
    for hit in client.vector_search(&[1.0, 0.0], 1).await? {
        println!("{}", hit.entity["_key"].as_str().unwrap_or_default());
    }
    Ok(())
}

pub async fn texts(client: &ThemisClient) -> Result<()> {
    let notes = client.create_collection("notes").await?;
    notes.create_index(&json!({ "fields": ["text"], "type": "text" })).await?;
    notes.put("roof", &json!({ "text": "Solar panels on a flat roof" })).await?;
    notes.put("sea", &json!({ "text": "Wind over the sea, solar on land" })).await?;
    for hit in client.search("solar \"flat roof\"").await? {
        println!("{}", hit.entity["_key"].as_str().unwrap_or_default());
    }
    Ok(())
}

pub async fn words_and_vectors(client: &ThemisClient) -> Result<()> {
    let pets = vector_collection(client, "pets").await?;
    pets.create_index(&json!({ "fields": ["text"], "type": "text" })).await?;
    pets.put("tom", &json!({ "text": "a red cat", "embedding": [1, 0.1] })).await?;
    pets.put("rex", &json!({ "text": "a dog", "embedding": [1, 0.2] })).await?;
    let hits = client.hybrid_search("cat", &[1.0, 0.0], 10).await?;
    println!("{}", hits[0].entity["_key"].as_str().unwrap_or_default());
    Ok(())
}

pub async fn time_series(client: &ThemisClient) -> Result<()> {
    client.create_collection_with(&json!({ "name": "weather", "model": "timeseries" }), false).await?;
    let midnight = 1_796_083_200_000; // 2026-12-01, in milliseconds since 1970
    let points = [(midnight, 1.5), (midnight + 3_600_000, 3.5), (midnight + 7_200_000, 8.5)];
    client.ts_put("weather", &json!({ "city": "Berlin" }), &points).await?;
    let averages = client.ts_aggregate("weather", &["avg"]).tag("city", "Berlin").every("PT2H").await?;
    println!("{}", averages[0].columns["avg"][0].unwrap_or_default());
    Ok(())
}

pub async fn places(client: &ThemisClient) -> Result<()> {
    let towns = client.create_collection("towns").await?;
    towns.put("potsdam", &json!({ "at": [13.06, 52.40] })).await?;
    towns.put("rome", &json!({ "at": [12.48, 41.89] })).await?;
    let text = "FOR t IN towns SORT GEO_DISTANCE(t.at, @berlin) LIMIT 1 RETURN t._key";
    let nearest: Option<String> = client.query(text).bind("berlin", &[13.37, 52.52]).first().await?;
    println!("{}", nearest.unwrap_or_default());
    Ok(())
}
