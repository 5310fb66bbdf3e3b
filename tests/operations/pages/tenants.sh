# shellcheck disable=SC2154 # reader.sh and the test set these variables.
secured 8080
(umask 077 && openssl rand -base64 32 >field.keys)
"$node" --import "$root/packages/testing/src/ts-register.mjs" --no-warnings --input-type=module --eval "
  import { startTestIssuer } from '$root/packages/testing/src/oidc-issuer.ts';
  const { issuer, tokenWith } = await startTestIssuer();
  console.log(issuer, await tokenWith({ aud: 'themisdb', groups: ['nord-doctors'] }));
" >issuer &
eventually test -s issuer
read -r issuer token <issuer
sed "s#https://id.example.com/realms/company#$issuer#" "$page/yaml1" >themis.yaml
themisdb start --config themis.yaml --backup-target "$PWD/target" --encryption-keys field.keys
themisdb backup schedule
sql() { send POST /query/sql "$(jq -Rs '{query: .}')" -H "X-Themis-Namespace: ${1:-nord}"; }
names() { sql <<<'SELECT name FROM patients'; }

sql default <"$page/sql1"
run 1
shows 'shown once'
sql <"$page/sql2"
sql <"$page/sql3"
prints '"disk_bytes":10737418240' curl localhost:8080/api/admin/usage

prints Ada command curl --cacert shop/admin/root.crt https://localhost:8080/entity/patients/4711 \
  -H "Authorization: Bearer $token" -H 'X-Themis-Namespace: nord'
run 2:1
run 2:2
shows 'ROWS_READ.*user anna'
run 2:3

themisdb backup run
before=$(date -u +%FT%T.%3NZ)
sql <<<"UPDATE patients SET name = 'Eve'"
run 3 2026-12-17T18:41:00Z "$before"
prints Ada names

run 4
jq -e .signed receipt.json
[[ $(names) != *Ada* ]]

run 5 <<<nord
