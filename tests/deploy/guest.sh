#!/bin/bash
# Follows docs/how-to/deploy.md in the guest that guest.ts boots. Do not run it on a machine that you need.
set -Eeuxo pipefail
export HOME=/root
cd
trap 'set +e; docker ps --all --quiet | xargs -rn1 docker logs --tail 30; journalctl --unit themisdb --lines 30' ERR

# Repeats a command for up to ten minutes, until it succeeds.
eventually() {
  local - deadline=$((SECONDS + 600))
  set +x
  until "$@"; do
    ((SECONDS < deadline))
    sleep 5
  done
}

# Arguments: a pattern, and a command whose output must contain it. The command may fail.
prints() {
  local - output
  set +x
  output=$("${@:2}" 2>&1) || true
  echo "$output"
  grep -qE -- "$1" <<<"$output"
}

container() {
  local url=postgres://postgres:your-own-password@localhost:8080
  local health=(prints '^healthy' docker inspect --format '{{.State.Health.Status}}' db)
  docker run --detach --name db -p 8080:8080 -v themisdb:/data -e THEMIS_PASSWORD=your-own-password themisdb
  eventually "${health[@]}"
  psql $url -c "CREATE TABLE notes (body text); INSERT INTO notes VALUES ('kept')"
  prints TLSv1.3 psql $url -c '\conninfo'
  prints 'password authentication failed' psql ${url/your-own/wrong} -c 'TABLE notes'
  prints 'only encrypted' psql "$url?sslmode=disable" -c 'TABLE notes'
  docker cp db:/data/certs/root.crt .
  docker exec -e THEMIS_CERTS=/data/certs/admin db themisdb doctor
  docker stop db
  prints '^0$' docker inspect --format '{{.State.ExitCode}}' db
  docker start db
  eventually "${health[@]}"
  prints kept psql "$url?sslmode=verify-full&sslrootcert=root.crt" -c 'TABLE notes'
  docker rm --force db
}

compose() {
  export COMPOSE_FILE=deploy/compose/one-node.yaml
  docker compose up --detach --wait
  prints Passphrase docker compose logs certificates
  prints 'leader +https://themisdb:8080' docker compose run --rm cli topology
  docker compose run --rm cli user add anna --role owner --namespace shop
  docker compose down --volumes
}

unit() {
  local sql=(psql 'postgres://anna@localhost:8080?sslmode=verify-full&sslrootcert=/etc/themisdb/root.crt')
  npm install --global --offline themisdb-*.tgz
  themisdb secure localhost
  useradd --system --no-create-home themisdb
  cp -r themis/node1 /etc/themisdb && chown -R themisdb: /etc/themisdb
  cp "$(npm root --global)/themisdb/themisdb.service" /etc/systemd/system/
  systemctl enable --now themisdb
  # The service must survive a reload during its start.
  systemctl reload themisdb
  eventually prints 'ThemisDB is ready' journalctl --unit themisdb
  PGPASSWORD=$(THEMIS_CERTS=themis/admin themisdb user add anna --role admin | awk '{ print $NF }')
  export PGPASSWORD
  "${sql[@]}" -c "CREATE TABLE notes (body text); INSERT INTO notes VALUES ('kept')"
  echo 'logLevel: debug' >>/etc/themisdb/themis.yaml
  systemctl reload themisdb
  eventually prints 'were reloaded' journalctl --unit themisdb
  systemctl kill --signal KILL themisdb
  eventually prints kept "${sql[@]}" -c 'TABLE notes'
  systemctl stop themisdb
  prints =success systemctl show themisdb --property Result
  # An invalid configuration must not lead to restarts.
  echo 'unknownSetting: 1' >>/etc/themisdb/themis.yaml
  systemctl start themisdb
  eventually systemctl is-failed themisdb
  prints '=0$' systemctl show themisdb --property NRestarts
}

systemctl start docker
systemctl --version
docker version
docker compose version
docker load --input image.tar
container
compose
unit
set +x
echo 'All checks passed.'
