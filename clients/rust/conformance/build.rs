//! Combines the code samples in the README into one function, so that they run in order.

use std::path::Path;

fn main() {
    println!("cargo::rerun-if-changed=../README.md");
    let text = std::fs::read_to_string("../README.md").expect("the README is there");
    let samples: String =
        text.split("```rust\n").skip(1).filter_map(|part| part.split("```").next()).collect();
    let body = samples.replace("\"http://127.0.0.1:8080\"", "url");
    let source =
        format!("async fn samples(url: &str) -> Result<(), themisdb::BoxError> {{\n{body}Ok(())\n}}\n");
    let folder = std::env::var("OUT_DIR").expect("cargo sets it");
    std::fs::write(Path::new(&folder).join("readme.rs"), source).expect("cargo made the folder");
}
