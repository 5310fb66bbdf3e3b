//! Runs the code samples in the README.
#![allow(unused_variables)]

include!(concat!(env!("OUT_DIR"), "/readme.rs"));

#[tokio::test]
async fn the_samples_of_the_readme_work() {
    let Ok(url) = std::env::var("THEMIS_URL") else {
        eprintln!("skipped: THEMIS_URL is not set");
        return;
    };
    samples(&url).await.unwrap();
}
