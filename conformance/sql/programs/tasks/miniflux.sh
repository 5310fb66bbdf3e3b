export DATABASE_URL="$DATABASE_URL?sslmode=disable" LISTEN_ADDR=$PWD/socket LOG_LEVEL=error PATH=$PROGRAMS/miniflux:$PATH
export CREATE_ADMIN=1 ADMIN_USERNAME=ann ADMIN_PASSWORD=long-secret FETCHER_ALLOW_PRIVATE_NETWORKS=1
# Vitest sets this variable too.
unset BASE_URL
sed -n 's|.*miniflux.app/v2 v\(\S*\).*|\1|p' "$PROGRAMS/miniflux/go.mod"
miniflux -migrate
item() { echo "<item><title>$2</title><link>http://example.org/$1</link><category>pets</category><description>$3</description><pubDate>0$1 Jan 2026 10:00:00 GMT</pubDate><enclosure url='http://example.org/$1.mp3' type='audio/mpeg'/></item>"; }
publish() { echo "<rss version='2.0'><channel><title>News</title>$*</channel></rss>" >feed.xml; }
publish "$(item 1 Cats 'They were running')" "$(item 2 Dogs 'A dog runs after cats')"
node -e 'const server = http.createServer((_, response) => response.end(fs.readFileSync("feed.xml")))
  .listen(0, "127.0.0.1", () => fs.writeFileSync("port", String(server.address().port)))' &
site=$!
miniflux &
web=$!
trap 'kill $web $site' EXIT
until [ -S socket ] && [ -s port ]; do kill -0 $web; sleep 0.2; done
api() { curl -sS --fail-with-body --unix-socket socket -u ann:long-secret "http://localhost/v1/$1" "${@:2}"; }
entries() { api "entries?$1" | jq -c '[.total, (.entries[] | [.title, .status, .starred, .tags, .published_at, .enclosures[]?.url])]'; }
api feeds --json "{\"feed_url\": \"http://127.0.0.1:$(<port)/feed.xml\", \"category_id\": 1}"
publish "$(item 2 Dogs 'A dog sleeps beside cats')" "$(item 3 Birds 'They sing')"
api feeds/1/refresh -X PUT
api entries -X PUT --json '{"entry_ids": [1], "status": "read"}'
api entries/2/bookmark -X PUT
for query in search=cats search=sleeps search=cats+-dog status=unread starred=1 tags=pets; do entries $query; done
api feeds/counters
api 'categories?counts=true'
api feeds/1/mark-all-as-read -X PUT
miniflux -run-cleanup-tasks
api feeds/1 -X DELETE
entries ''
