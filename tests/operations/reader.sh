# The functions with which the scripts in pages/ follow a how-to page. See README.md.
set -Eeo pipefail
ip link set lo up
export NODE_COMPILE_CACHE=$root/node_modules/.cache/how-to
out=$page/output
servers=()
scheme=http
tls=()
json='content-type: application/json'
trap '[ $? = 0 ] || tail -n 15 "$out" "$page"/server*.log' EXIT

# Prints the lines that LINES names, such as 2 (the second sh block), 2:1 or 2:3-4, and marks them as covered.
lines() {
  local block=sh${1%:*} range=1-$(wc -l <"$page/sh${1%:*}")
  [[ $1 != *:* ]] || range=${1#*:}
  seq -f "$block:%g" "${range%-*}" "${range#*-}" >>"$page/covered"
  sed -n "${range%-*},${range#*-}p" "$page/$block"
}

# run LINES [EXAMPLE VALUE]...: runs commands of the page, with real values in place of examples.
run() {
  local code at
  code=$(lines "$1")
  for ((at = 2; at < $#; at += 2)); do
    local example=${!at} value=${*:at+1:1}
    [[ $code == *"$example"* ]]
    code=${code//"$example"/"$value"}
  done
  code=${code//http:/$scheme:}
  echo "\$ $code"
  eval "$code" >"$out" 2>&1
}

# fails TEXT LINES...: like run, for commands of which the last must fail with TEXT in its output.
fails() {
  if run "${@:2}"; then return 1; fi
  shows "$1"
}

# skip LINES REASON: leaves out commands that cannot run here.
skip() { lines "$1" >/dev/null; }
# Checks the output of the last run against a regular expression.
shows() { grep -Eq -- "$1" "$out" || { echo "the output lacks: $1" && return 1; }; }
# Checks the output of any other command.
prints() { "${@:2}" >"$out" 2>&1 && shows "$1"; }
# Prints the secret that the last command has shown once.
secret() { grep -Po 'shown once: +\K\S+' "$out" | head -1; }
eventually() { until "$@" >/dev/null 2>&1; do sleep 0.3; done; }
ready() { for port; do eventually curl "localhost:$port/readyz"; done; }
send() { curl -X "$1" "localhost:${port:-8080}$2" -H "$json" -d "$3" "${@:4}"; }
aql() { themisdb shell --json -e "$@"; }

films() {
  send POST /collections '{"name": "films"}'
  send PUT /entity/films/alien '{"title": "Alien", "year": 1979}'
}

# Adds an administrator, as whom psql connects from now on.
log_in_to_sql() {
  prints 'shown once' themisdb user add root --role admin
  export PGUSER=root PGPASSWORD=$(secret) PGDATABASE=postgres
}

# Stops the servers that the page has started.
stop() {
  kill "${servers[@]}" 2>/dev/null || true
  wait "${servers[@]}" || true
  servers=()
}

# secured PORT...: gives certificates to the nodes with these ports, and makes the reader their operator.
secured() {
  prints 'shown once' themisdb secure --cluster shop "${@/#/127.0.0.1:}"
  passphrase=$(secret)
  operate shop
}

# operate CLUSTER: later commands start the nodes of this secured cluster, and run as its operator.
operate() {
  scheme=https
  certs=$HOME/$1
  export THEMIS_CERTS=$certs/admin
  tls=(--proto-default https --cacert "$THEMIS_CERTS/root.crt" --cert "$THEMIS_CERTS/client.crt" --key "$THEMIS_CERTS/client.key")
}

# unsecured REASON: allows servers without certificates, for commands that are about those.
unsecured() { may_be_open=true; }

# Starts the nodes of three-nodes.md, or as many as given, with additional flags.
cluster() {
  local n peers=
  for n in $(seq "$1"); do peers+="    - { id: $n, address: '127.0.0.1:700$n', url: '$scheme://127.0.0.1:800$n' }"$'\n'; done
  for n in $(seq "$1"); do
    printf 'port: 800%s\ndata: ./node%s\ncluster:\n  id: shop\n  node: %s\n  listen: 127.0.0.1:700%s\n  peers:\n%s' \
      "$n" "$n" "$n" "$n" "$peers" >"node$n.yaml"
    themisdb start --config "node$n.yaml" "${@:2}"
  done
  ready $(seq -f 800%g "$1")
}

# The remaining functions stand in for programs. A server gets "a terminal of its own" by running in the background.
themisdb() {
  local command=("$node" "$root/packages/cli/dist/bin/themis.js" "$@") log
  if [ "$1" != start ] && [ "$1" != dev-cluster ]; then
    "${command[@]}"
    return
  fi
  if [ $scheme = https ]; then
    [[ "$* node1" =~ node\ ?([0-9]+) ]]
    command+=(--certs "$certs/node${BASH_REMATCH[1]}")
  fi
  log=$(mktemp "$page/serverXXX.log")
  "${command[@]}" >"$log" 2>&1 < <(sleep infinity) &
  servers+=($!)
  until grep -Eq 'https?://[a-z0-9.]+:[0-9]+' "$log"; do
    kill -0 "${servers[-1]}" || return 1
    sleep 0.1
  done
  [ -n "$may_be_open" ] || grep -q https:// "$log" || { echo 'the server is not secured' && return 1; }
}
npx() { "$@"; }
npm() { [ "$1" = start ] && themisdb start "${@:3}"; }
curl() { command curl --silent --show-error --fail-with-body "${tls[@]}" "$@"; }

# Each other machine is a folder and a loopback address.
scp() { mkdir -p "machines/${3%:*}" && cp -r "$2" "machines/${3/://}"; }
ssh() {
  ip address add "$1/32" dev lo
  sed -i "s/0\.0\.0\.0/$1/" "machines/$1"/*/themis.yaml
  pushd "machines/$1" >/dev/null && eval "$2" && popd >/dev/null
}
