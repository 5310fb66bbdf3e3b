cd "$PROGRAMS/node/node_modules/@eventide/message-db/database"
cat VERSION.txt
DATABASE_NAME=$PGDATABASE CREATE_DATABASE=off bash install.sh
PGUSER=message_store psql -XAq -v VERBOSITY=terse <<'END'
SELECT write_message(md5(n::text)::uuid::varchar, 'account-' || n % 3, 'Deposited', jsonb_build_object('amount', n), '{"correlationStreamName": "bank-1"}')
  FROM generate_series(1, 9) n;
SELECT write_message(gen_random_uuid()::varchar, 'account-1', 'Closed', '{}', NULL, 0);
SELECT id, position, data FROM get_stream_messages('account-1', 1);
SELECT stream_name, global_position FROM get_category_messages('account', correlation => 'bank', consumer_group_member => 1, consumer_group_size => 2);
SELECT data, stream_version('account-2'), hash_64('account') FROM get_last_stream_message('account-2');
SET message_store.sql_condition = on;
SELECT data FROM get_stream_messages('account-0', condition => 'position > 1');
DELETE FROM messages;
TABLE category_type_summary;
TABLE stream_summary;
END
