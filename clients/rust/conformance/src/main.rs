//! The Rust runner of `conformance/sdk`. Runs the cases in the given file, and prints one line of JSON for
//! each.

mod run;
mod step;

use run::Run;
use serde_json::{Value, json};

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), themisdb::BoxError> {
    let path = std::env::args().nth(1).ok_or("the file with the cases is missing")?;
    let cases: Vec<Value> = serde_json::from_str(&std::fs::read_to_string(path)?)?;
    for case in cases {
        let mut run = Run::new(&case)?;
        let mut results = Vec::new();
        for step in case["steps"].as_array().into_iter().flatten() {
            results.push(run.attempt(step).await);
        }
        println!("{}", json!({ "id": case["id"], "results": results }));
    }
    Ok(())
}
