#!/usr/bin/env bash
# Fetches the sources of the drivers, with their tests, into the current folder.
set -euo pipefail
here=$(realpath "$(dirname "$0")")
fetch() { [ -d "${1#*/}" ] || git clone --quiet --depth 1 --branch "$2" "https://github.com/$1"; }
fetch brianc/node-postgres pg@8.23.0
fetch porsager/postgres v3.4.9
fetch psycopg/psycopg 3.3.4

# The harnesses of the first two stop at the first failure, and that of postgres.js needs ALTER SYSTEM. The tests stay as they are.
npm install --silent --ignore-scripts --prefix . pg@8.23.0 async@2 bluebird@3 co@4 pg-copy-streams@0.3
cp -r node-postgres/packages/pg/test node_modules/pg
cp "$here/node-postgres-harness.cjs" node_modules/pg/test/suite.js
cp "$here/postgres-js-harness.mjs" postgres/tests/test.js
echo "export { exec } from './test.js'" >postgres/tests/bootstrap.js

# This psycopg has no build for Python 3.15.
"python$(<"$here/../.python-version")" -m venv python
python/bin/pip install --quiet --no-compile 'psycopg[binary]==3.3.4' 'pytest<9' pytest-timeout anyio tzdata
touch installed
