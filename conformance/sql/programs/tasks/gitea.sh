export GITEA_WORK_DIR=$PWD PATH=$PROGRAMS/gitea/bin:$PATH
gitea --version | cut -d ' ' -f 3
mkdir -p custom/conf
cat >custom/conf/app.ini <<EOF
I_AM_BEING_UNSAFE_RUNNING_AS_ROOT = true
[database]
DB_TYPE = postgres
HOST = $PGHOST:$PGPORT
NAME = $PGDATABASE
USER = $PGUSER
[server]
PROTOCOL = http+unix
HTTP_ADDR = $PWD/socket
DISABLE_SSH = true
[security]
INSTALL_LOCK = true
[log]
LEVEL = Error
EOF
quietly() { "$@" >log 2>&1 || { cat log; exit 1; }; }
quietly gitea migrate
quietly gitea admin user create --username ann --password long-secret --email ann@example.org --admin
gitea web >web.log 2>&1 &
web=$!
trap 'kill -9 $web' EXIT
until [ -S socket ]; do kill -0 $web; sleep 0.2; done
api() { curl -sS --fail-with-body --unix-socket socket -u ann:long-secret "http://localhost/api/v1/$1" "${@:2}"; }
api user/repos --json '{"name": "notes"}' | jq .full_name
api repos/ann/notes/issues --json '{"title": "First", "assignees": ["ann"]}' | jq .number
api repos/ann/notes/issues/1/comments --json '{"body": "Seen"}' | jq .body
api repos/ann/notes/issues | jq '.[] | [.title, .comments]'
