#!/usr/bin/env bash
# Installs the Debian packages that tests and benchmarks use alongside ThemisDB: etcd, PostgreSQL and the
# fault injection tools. Always exits with 0: without root, apt or a network, the tests that need these
# programs are skipped and say why. With --deploy, it also installs the programs for `npm run suite -- deploy`.
set -uo pipefail

say() { echo "test servers: $*"; }

# Each entry lists the required program, its package and its purpose.
wanted=(
  'etcd etcd-server the metadata store, the benchmarks'
  'etcdctl etcd-client looking into etcd'
  'initdb postgresql the metadata store, the benchmarks'
  'redis-server redis-server the example of a read-through cache'
  'promtool prometheus the alert rules and the dashboard'
  'softhsm2-util softhsm2 a root key in an HSM'
  'jq jq the tests of the how-to pages'
  'pkcs11-tool opensc signing with that key'
  'mkfs.ext4 e2fsprogs power cuts on a disk image'
  'ip iproute2 network namespaces'
  'chromium chromium the web console in a browser'
  'chromium-headless-shell chromium-headless-shell the same with less processor time'
  'javac default-jdk-headless the test of the JDBC driver'
  '/usr/share/java/postgresql.jar libpostgresql-jdbc-java the JDBC driver as a client of SQL'
  '/usr/share/doc/ruby-activerecord ruby-activerecord Rails as a client of SQL'
  '/usr/share/doc/ruby-pg ruby-pg its driver'
  'pgbouncer pgbouncer a connection pool'
  'nginx nginx-light a reverse proxy'
)

is_installed() {
  [[ $1 = /* && -e $1 ]] || command -v "$1" >/dev/null 2>&1 || [ -x "/usr/sbin/$1" ] || compgen -G "/usr/lib/postgresql/*/bin/$1" >/dev/null
}

# Installs packages from conda-forge into a folder of their own. Arguments: the folder, a program, the packages.
from_conda() {
  local prefix=$1 program=$2
  shift 2
  if [ -x "$prefix/bin/$program" ]; then
    say "$* is installed"
  elif timeout 300 micromamba create --yes --quiet --prefix "$prefix" --channel conda-forge "$@" >/dev/null 2>&1; then
    say "installed $*"
  else
    say "NOT installed: $*, which needs micromamba, conda-forge and the right to write $prefix"
  fi
}

# PostGIS, the reference for geo queries, comes with a PostgreSQL of its own.
from_conda /opt/themisdb-postgis initdb postgis
# SeaweedFS is the S3 server for the tests of backups.
from_conda /opt/themisdb-seaweedfs weed seaweedfs
from_conda /opt/themisdb-helm helm kubernetes-helm
from_conda /opt/themisdb-grpc grpcurl buf grpcurl grpcio-tools
# The Python clients of SQL.
from_conda /opt/themisdb-sql-clients alembic 'psycopg=3' 'sqlalchemy=2.1' 'pandas=3' asyncpg alembic
from_conda /opt/themisdb-django django-admin 'django=6.0' 'psycopg=3'
# These programs write and read the files in the tests of Parquet and Arrow.
arrow=/opt/themisdb-arrow
if [ -e "$arrow/installed" ] || { python3 -m venv "$arrow" && timeout 300 "$arrow/bin/pip" install pyarrow duckdb polars && touch "$arrow/installed"; } >/dev/null 2>&1; then
  say 'pyarrow, DuckDB and Polars are installed'
else
  say "NOT installed: pyarrow, DuckDB and Polars, which need pip and the right to write $arrow"
fi
if [ "${1:-}" = --deploy ]; then
  wanted+=('mmdebstrap mmdebstrap the machine for Docker and Kubernetes')
fi

missing=()
for line in "${wanted[@]}"; do
  read -r program package purpose <<<"$line"
  if is_installed "$program"; then say "$program is installed ($purpose)"; else missing+=("$package"); fi
done
[ "${#missing[@]}" -eq 0 ] && exit 0

skip() {
  say "NOT installed: ${missing[*]}, because $*"
  exit 0
}
[ "$(id -u)" -eq 0 ] || skip 'this user is not root'
command -v apt-get >/dev/null 2>&1 || skip 'there is no apt-get'

# Keep the packages from starting their servers. Tests start their own, with private ports and folders.
policy=/usr/sbin/policy-rc.d
if [ ! -e "$policy" ]; then
  printf '#!/bin/sh\nexit 101\n' >"$policy" && chmod 755 "$policy"
  trap 'rm -f "$policy"' EXIT
fi

export DEBIAN_FRONTEND=noninteractive
log=$(mktemp)
install() { timeout 300 apt-get install -y --no-install-recommends "$@" >"$log" 2>&1; }
if ! install "${missing[@]}"; then
  # The package lists may be stale or empty.
  timeout 120 apt-get update >"$log" 2>&1
  for package in "${missing[@]}"; do
    install "$package" || say "NOT installed: $package; apt-get says: $(tail -n 1 "$log")"
  done
fi
for package in "${missing[@]}"; do
  version=$(dpkg-query -W -f '${Version}' "$package" 2>/dev/null)
  [ -n "$version" ] && say "installed $package $version"
done
rm -f "$log"
exit 0
