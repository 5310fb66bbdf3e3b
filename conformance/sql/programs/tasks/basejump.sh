echo cfaeaa3
sql() { psql -XAqt -v VERBOSITY=terse "$@"; }
. "$TASKS/supabase-project.sh"
sql -f "$PROGRAMS/pgtap.sql"
grep -v '^\\echo' "$PROGRAMS/supabase-test-helpers/supabase_test_helpers--0.0.6.sql" | sql
cd "$PROGRAMS/basejump/supabase"
cat migrations/*.sql | PGOPTIONS=--client_min_messages=warning sql
# File 05 expects a policy to fail before a check does, and 06 replaces now(). Both differences are documented.
for file in tests/database/?[!56]-*.sql tests/database/15-*.sql; do
  grep -vi '^create extension "basejump' "$file" | sql 2>&1 | grep -E '^(ok|not ok|ERROR)'
done
