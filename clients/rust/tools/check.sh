#!/bin/sh
# Tests the client, packages it, and builds the examples as a separate project against the packaged crate.
set -eu
cd "$(dirname "$0")/.."
cargo fmt --all --check
cargo test --quiet --workspace
cargo package --quiet --package themisdb --allow-dirty --no-verify
project=target/examples
rm -rf "$project" target/package/themisdb-0.2.0
tar -xzf target/package/themisdb-0.2.0.crate -C target/package
cp -R examples "$project"
cp Cargo.lock "$project"
sed -i.bak 's|path = ".."|path = "../package/themisdb-0.2.0"|' "$project/Cargo.toml"
cargo build --quiet --manifest-path "$project/Cargo.toml" --target-dir target
