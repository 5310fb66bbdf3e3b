SELECT '12:18:14,14,16'::pg_snapshot, '12:13:'::txid_snapshot;
--> SELECT 1 (pg_snapshot 5038, txid_snapshot 2970)
--> ["12:18:14,16","12:13:"]
SELECT '31:12:'::pg_snapshot;
--> ERROR 22P02
SELECT '0:1:'::pg_snapshot;
--> ERROR 22P02
SELECT '12:16:14,13'::pg_snapshot;
--> ERROR 22P02
SELECT pg_snapshot_xmin(s), pg_snapshot_xmax(s), pg_snapshot_xip(s) FROM (VALUES ('12:20:13,15'::pg_snapshot)) v (s);
--> SELECT 2 (pg_snapshot_xmin 5069, pg_snapshot_xmax 5069, pg_snapshot_xip 5069)
--> ["12","20","13"]
--> ["12","20","15"]
SELECT id, txid_visible_in_snapshot(id, '12:15:13') FROM generate_series(11, 15) id ORDER BY 1;
--> SELECT 5 (id 23, txid_visible_in_snapshot 16)
--> ["11","t"]
--> ["12","t"]
--> ["13","f"]
--> ["14","t"]
--> ["15","f"]
SELECT txid_current() >= txid_snapshot_xmin(txid_current_snapshot());
--> SELECT 1 (?column? 16)
--> ["t"]
SELECT '4294967301'::xid8::xid, '7'::xid8::xid, pg_current_xact_id()::xid IS NULL;
--> SELECT 1 (xid 28, xid 28, ?column? 16)
--> ["5","7","f"]
