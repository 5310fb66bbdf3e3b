//! Runs all examples, or only the named ones, such as `time_series`. They connect to `THEMIS_URL` (default
//! <http://127.0.0.1:8080>), and each uses its own namespace.

mod changes;
mod documents;
mod models;
mod queries;
mod rules;

use themisdb::{BoxError, ThemisClient};
use uuid::Uuid;

macro_rules! run {
    ($client:ident, $names:ident: $($module:ident::$example:ident)*) => {
        $(if $names.is_empty() || $names.iter().any(|name| name == stringify!($example)) {
            println!("# {}", stringify!($example).replace('_', " "));
            $module::$example(&$client.namespace(format!("example_{}", Uuid::new_v4()))).await?;
        })*
    };
}

#[tokio::main]
async fn main() -> Result<(), BoxError> {
    let names: Vec<String> = std::env::args().skip(1).collect();
    let url = std::env::var("THEMIS_URL").unwrap_or_else(|_| "http://127.0.0.1:8080".to_owned());
    let client = ThemisClient::new(url)?;
    run! { client, names:
        documents::write_and_read
        documents::many_at_once
        documents::bulk_import
        documents::conditional_write
        documents::idempotent_write
        documents::large_integers
        queries::bind_values
        queries::row_by_row
        queries::groups
        queries::upsert
        queries::time_travel
        models::graph
        models::vectors
        models::texts
        models::words_and_vectors
        models::time_series
        models::places
        changes::transfer
        changes::change_feed
        rules::schema
        rules::unique_values
        rules::errors
    }
    Ok(())
}
