//! The Rust side of client-frames.ts.

use std::time::{Duration, Instant};

use serde_json::{Value, json};
use themisdb::{BoxError, Protocol, ThemisClient};
use tokio::task::JoinSet;

#[tokio::main]
async fn main() -> Result<(), BoxError> {
    let url = std::env::args().nth(1).expect("the address of the server");
    let http = ThemisClient::builder(&url).protocol(Protocol::Http).build()?;
    let frames = ThemisClient::builder(&url).protocol(Protocol::Frames).build()?;
    for line in std::io::stdin().lines() {
        let line = line?;
        let [protocol, call, callers, seconds] = line.split(' ').collect::<Vec<_>>()[..] else {
            return Err(format!("cannot read {line}").into());
        };
        let client = if protocol == "http" { &http } else { &frames };
        let end = Instant::now() + Duration::from_secs_f64(seconds.parse()?);
        let tasks: JoinSet<_> = (0..callers.parse()?)
            .map(|caller: u32| repeat(client.clone(), call.to_owned(), 100 * caller, end))
            .collect();
        println!("{}", tasks.join_all().await.into_iter().sum::<Result<u32, _>>()?);
    }
    Ok(())
}

async fn repeat(client: ThemisClient, call: String, first: u32, end: Instant) -> themisdb::Result<u32> {
    let mut count = 0;
    while Instant::now() < end {
        let n = first + count % 100;
        match call.as_str() {
            "get" => {
                client.get::<Value>(&format!("authors/{n}")).await?.expect("the author exists");
            }
            "put" => {
                client.put(&format!("notes/{n}"), &json!({ "text": "A short note", "n": n })).await?;
            }
            _ => {
                client.sql::<(u32, String), _>("SELECT id, name FROM authors WHERE id = $1", &(n,)).await?;
            }
        }
        count += 1;
    }
    Ok(count)
}
