# Builds a project with a seed, a snapshot, tests and all five materializations, twice.
export DO_NOT_TRACK=1 PATH=$PROGRAMS/python/bin:$PATH
python -c "from importlib.metadata import version; print(version('dbt-postgres'))"
mkdir models seeds snapshots
echo '{name: shop, profile: shop, models: {+persist_docs: {relation: true, columns: true}}}' >dbt_project.yml
echo "shop: {target: t, outputs: {t: {type: postgres, host: $PGHOST, port: $PGPORT, user: $PGUSER, password: '',
  dbname: $PGDATABASE, schema: marts, threads: 4}}}" >profiles.yml
printf 'id,customer,amount\n1,ann,2.5\n2,bob,4\n' >seeds/orders.csv
model() { echo "{{ config($2) }} select $3 from {{ ref('$4') }} ${5:-}" >"models/$1.sql"; }
model paid "materialized='ephemeral'" '*' orders 'where amount > 0'
model staged "materialized='view'" '*' paid
model totals "materialized='table', indexes=[{'columns': ['customer']}]" 'customer, sum(amount)' staged 'group by 1'
model merged "materialized='incremental', unique_key='id', incremental_strategy='merge'" '*' staged
model replaced "materialized='incremental', unique_key='id'" '*' staged
model counts "materialized='materialized_view', indexes=[{'columns': ['n'], 'unique': true}]" 'count(*) as n' merged
echo 'models: [{name: merged, description: Orders, columns: [{name: id, description: Key, data_tests: [unique, not_null]}]}]' >models/schema.yml
echo "snapshots: [{name: history, relation: ref('orders'), config: {unique_key: id, strategy: check, check_cols: all}}]" >snapshots/history.yml
dbt build --quiet
printf 'id,customer,amount\n1,ann,3.5\n2,bob,4\n3,ann,1\n' >seeds/orders.csv
dbt build --quiet
dbt docs generate --quiet
for name in totals merged replaced counts; do psql -X -c "TABLE marts.$name ORDER BY 1"; done
psql -X -c 'SELECT id, amount, dbt_valid_to IS NULL FROM marts.history ORDER BY 1, 2'
