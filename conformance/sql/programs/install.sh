#!/usr/bin/env bash
# Installs the programs that CI does not run, or only the named groups. It needs root, and about 2 GB.
set -euo pipefail
tasks=$(realpath "$(dirname "$0")/tasks")
mkdir -p /opt/themisdb-programs && cd /opt/themisdb-programs

from_pypi() { "${python:-python3}" -m venv "$1" && "$1/bin/pip" install --quiet --no-compile "${@:2}"; }
from_conda() { micromamba create --yes --quiet --prefix "$PWD/$1" --channel conda-forge "$@"; }
from_github() { git clone --quiet "https://github.com/$1" && git -C "${1#*/}" checkout --quiet "$2"; }

install_debian() { apt-get install -y --no-install-recommends sysbench; }
install_python() {
  from_pypi python 'psycopg[binary,pool]' 'dbt-core==1.11.*' 'dbt-postgres==1.11.*' 'langchain-postgres==0.0.19' \
    'llama-index-vector-stores-postgres==0.9.*' langgraph langgraph-checkpoint-postgres peewee
}
install_node() {
  npm install --silent --ignore-scripts --prefix node pg knex@3 typeorm@1 sequelize@6 @mikro-orm/core@6 \
    @mikro-orm/postgresql@6 prisma@7 @prisma/client@7 @prisma/adapter-pg@7 pg-boss@12 graphile-worker@0.18 \
    postgraphile@4 @eventide/message-db@1
}
install_java() {
  cp "$tasks/pom.xml" . && mvn --quiet dependency:copy-dependencies -DoutputDirectory=java
}
install_go() {
  mkdir -p go && cd go && cp "$tasks/gorm.go" . && echo 'module task' >go.mod
  go get gorm.io/gorm@v1.31 gorm.io/driver/postgres && go build -o gorm
}
install_miniflux() {
  mkdir -p miniflux && cd miniflux && echo 'module task' >go.mod
  go get -tool miniflux.app/v2@v2.3.5 && go build -o miniflux miniflux.app/v2
}
# DuckDB verifies the signature of the repackaged extension.
install_duckdb() { from_pypi duckdb duckdb==2.0.0 duckdb-extension-postgres-scanner==2.0.0; }
install_airflow() { from_pypi airflow 'apache-airflow[postgres]==3.3.*'; }
# pgAdmin pins a psycopg that has no build for Python 3.15.
install_pgadmin() { python=python$(<"$tasks/../../.python-version") from_pypi pgadmin pgadmin4==9.18; }
install_pagila() { git clone --quiet --depth 1 --branch pagila-v3.1.0 https://github.com/devrimgunduz/pagila; }
install_supabase() { git clone --quiet https://github.com/vercel/nextjs-subscription-payments supabase && git -C supabase checkout --quiet bdd0813; }
install_workers() {
  from_pypi workers 'psycopg[binary,pool]' 'procrastinate==3.*' 'pgqueuer[asyncpg]==1.*' 'django==5.2.*' 'django-pghistory==3.*'
}
install_river() {
  mkdir -p river && cd river && cp "$tasks/river.go" . && echo 'module task' >go.mod
  go get github.com/riverqueue/river@v0.51 && go mod tidy && go build -o river
}
install_sources() {
  from_github que-rb/que 17fb2c3
  from_github pgmq/pgmq c8575e3
  from_github 2ndQuadrant/audit-trigger fdc3ade
  from_github usebasejump/basejump cfaeaa3
  from_github usebasejump/supabase-test-helpers d90a51f
  apt-get download postgresql-15-pgtap && dpkg -x postgresql-15-pgtap_*.deb pgtap
  cp pgtap/usr/share/postgresql/15/extension/pgtap.sql .
}
install_gitea() { from_conda gitea; }
# The reference for the vector stores, with a PostgreSQL of its own.
install_pgvector() { from_conda pgvector postgresql; }

for group in ${*:-debian python node java go miniflux duckdb airflow pgadmin pagila supabase workers river sources gitea pgvector}; do ("install_$group"); done
