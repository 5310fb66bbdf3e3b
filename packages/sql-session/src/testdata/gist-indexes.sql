CREATE EXTENSION IF NOT EXISTS btree_gist;
--> CREATE EXTENSION
CREATE EXTENSION IF NOT EXISTS pg_trgm;
--> CREATE EXTENSION
CREATE TYPE mood AS ENUM ('sad', 'ok');
--> CREATE TYPE
CREATE TABLE t (n int, s varchar(9), at timestamp, d numeric, ip inet, net cidr, m mood, j jsonb, a int[]);
--> CREATE TABLE
INSERT INTO t VALUES (1, 'one', '2026-01-01', 1.50, '10.0.0.1', '10.0.0.0/8', 'ok'), (2, NULL, NULL, NULL, '11.0.0.1', NULL, 'sad');
--> INSERT 0 2
CREATE INDEX ON t USING gist (ip inet_ops);
--> CREATE INDEX
CREATE INDEX ON t USING gist (net inet_ops) WHERE n > 0;
--> CREATE INDEX
CREATE INDEX ON t USING gist (ip, net);
--> CREATE INDEX
CREATE INDEX ON t USING gist (n gist_int4_ops, at, d) WITH (fillfactor = 50);
--> CREATE INDEX
CREATE INDEX ON t USING gist (m, lower(s));
--> CREATE INDEX
CREATE INDEX ON t USING gist (n, s gist_trgm_ops);
--> CREATE INDEX
CREATE INDEX ON t USING gist (n inet_ops);
--> ERROR 42804
CREATE INDEX ON t USING gist (n int4_ops);
--> ERROR 42704
CREATE INDEX ON t USING gist (j);
--> ERROR 42704
CREATE INDEX ON t USING gist (a);
--> ERROR 42704
CREATE UNIQUE INDEX ON t USING gist (n);
--> ERROR 0A000
ALTER TABLE t ALTER n TYPE bigint;
--> ALTER TABLE
SELECT indexname, substring(indexdef FROM 'USING.*') FROM pg_indexes WHERE tablename = 't' AND schemaname = current_schema ORDER BY 1;
--> SELECT 6 (indexname 19, substring 25)
--> ["t_ip_idx","USING gist (ip inet_ops)"]
--> ["t_ip_net_idx","USING gist (ip, net)"]
--> ["t_m_lower_idx","USING gist (m, lower((s)::text))"]
--> ["t_n_at_d_idx","USING gist (n, at, d) WITH (fillfactor='50')"]
--> ["t_n_s_idx","USING gist (n, s gist_trgm_ops)"]
--> ["t_net_idx","USING gist (net inet_ops) WHERE (n > 0)"]
SELECT n FROM t WHERE ip << '10.0.0.0/8' AND net >> '10.1.1.1' AND n > 0;
--> SELECT 1 (n 20)
--> ["1"]
SELECT n FROM t WHERE n = 1 AND at < '2027-01-01' AND d = 1.5 AND m > 'sad' AND s LIKE '%one%';
--> SELECT 1 (n 20)
--> ["1"]
SELECT n FROM t WHERE n = 2 AND s IS NULL;
--> SELECT 1 (n 20)
--> ["2"]
