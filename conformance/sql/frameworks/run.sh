#!/usr/bin/env bash
# Runs the test suite of Django or SQLAlchemy against the server that PGPORT names. Usage: run.sh django|sqlalchemy [test…]
set -euo pipefail
here=$(realpath "$(dirname "$0")")
export PGHOST=127.0.0.1 PGUSER=postgres PGPORT=${PGPORT:-8080}
mkdir -p "${SUITES:=/tmp/themis-frameworks}" && cd "$SUITES"
if [ ! -d v ]; then
  python3 -m venv v
  v/bin/pip install --quiet 'psycopg[binary,pool]' pillow pyyaml 'pytest<9' asgiref sqlparse typing_extensions greenlet tzdata
  v/bin/pip download --quiet --no-deps --no-binary django,sqlalchemy 'django==5.2.*' 'sqlalchemy==2.0.*'
  for archive in *.tar.gz; do tar xf "$archive"; done
fi
suite=$1 python=$PWD/v/bin/python
shift
cd "$suite"-*/
if [ "$suite" = django ]; then
  [ $# -gt 0 ] || set -- \
    aggregation aggregation_regress annotations backends basic bulk_create composite_pk constraints dates datetimes \
    db_functions delete distinct_on_fields expressions expressions_case expressions_window field_defaults filtered_relation \
    fixtures get_or_create indexes inspectdb introspection lookup many_to_many many_to_one migrations model_fields ordering \
    prefetch_related queries raw_query schema select_for_update timezones transactions update postgres_tests
  cp "$here/django_settings.py" tests
  # No test of postgres_tests can start unless its schema does without range types and two extensions.
  sed -Ei '/(Bloom|BtreeGist)Extension\(\)/d; s/\w+RangeField\(/models.TextField(/; s/, (db_default=\(5, 10\)|default_bounds="\[\]")//' \
    tests/postgres_tests/migrations/000*.py
  status=0
  for module; do
    echo "== $module"
    PYTHONPATH=. "$python" tests/runtests.py --settings django_settings --noinput --parallel 1 "$module" || status=1
  done
  exit "$status"
else
  psql --quiet postgres -c 'DROP DATABASE IF EXISTS test' -c 'CREATE DATABASE test'
  psql --quiet test -c 'CREATE SCHEMA test_schema' -c 'CREATE SCHEMA test_schema_2'
  PYTHONPATH=lib "$python" -m pytest test/dialect/test_suite.py --dburi postgresql+psycopg:///test -q --tb=line --maxfail=2000 "$@"
fi
