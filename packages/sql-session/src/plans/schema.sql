-- The tables of queries.sql. Each large one has more rows than the bound allows a selective query to read.
CREATE TABLE countries (id int PRIMARY KEY, code text NOT NULL);
INSERT INTO countries SELECT i, 'c' || i FROM generate_series(0, 149) i;

CREATE TABLE users (id int PRIMARY KEY, email varchar(80) UNIQUE, login text NOT NULL, first text, last text,
  country_id int, manager_id int, admin boolean NOT NULL, joined timestamp NOT NULL, deleted timestamptz, meta jsonb);
CREATE UNIQUE INDEX ON users (login) WHERE deleted IS NULL;
CREATE INDEX ON users (lower(email));
CREATE INDEX ON users (upper(email)) WHERE email IS NOT NULL;
CREATE INDEX ON users (date_trunc('week', joined));
CREATE INDEX ON users ((first || ' ' || last));
CREATE INDEX ON users (last, first);
CREATE UNIQUE INDEX ON users (country_id, manager_id);
CREATE INDEX ON users (manager_id);
CREATE INDEX ON users (admin);
CREATE INDEX ON users (joined);
CREATE INDEX ON users ((meta->>'plan'));
CREATE INDEX ON users (((meta->>'age')::int));
INSERT INTO users SELECT i, 'U' || nullif(i % 999, 0) + i / 999 * 999 || '@example.org', 'l' || i, 'f' || i % 97, 'n' || i % 401, i % 150, nullif(i / 4, 0),
  i % 500 = 0, timestamp '2020-01-01' + i * interval '1 day', CASE WHEN i % 10 = 0 THEN timestamptz '2026-01-01' END,
  jsonb_build_object('plan', 'p' || i % 300, 'age', i % 500) FROM generate_series(1, 2000) i;

CREATE TABLE orders (id bigint PRIMARY KEY, user_id int NOT NULL, status text NOT NULL, ref text, total numeric(10, 2),
  created timestamptz NOT NULL, updated timestamptz, billed boolean, note text);
CREATE INDEX ON orders (user_id, created DESC);
CREATE INDEX ON orders (status);
CREATE INDEX ON orders (ref text_pattern_ops);
CREATE INDEX ON orders (total);
CREATE INDEX ON orders (created);
CREATE INDEX ON orders (updated);
CREATE INDEX ON orders (id) WHERE billed IS NOT TRUE;
INSERT INTO orders SELECT i, CASE WHEN i % 3 = 0 THEN 1 ELSE 1 + i * 7 % 1900 END,
  CASE WHEN i % 500 = 0 THEN 'new' WHEN i % 10 = 1 THEN 'sent' ELSE 'done' END, 'r' || i, i * 37 % 5003 / 4.0,
  timestamptz '2026-01-01' + i * interval '10 minutes',
  CASE WHEN i % 700 > 0 THEN timestamptz '2026-01-01' + i * 13 % 5003 * interval '20 minutes' END, i % 400 > 0, 'n' || i % 4
  FROM generate_series(1, 5000) i;

CREATE TYPE size AS ENUM ('small', 'medium', 'large', 'huge');
CREATE TABLE items (order_id bigint, line int, product int NOT NULL, quantity int NOT NULL, size size, PRIMARY KEY (order_id, line));
CREATE INDEX ON items (product);
CREATE INDEX ON items (size, order_id);
INSERT INTO items SELECT 3501 + i / 2, i % 2, i % 600, 1 + i % 5,
  (CASE WHEN i < 3 THEN 'huge' WHEN i < 6 THEN 'small' WHEN i < 1000 THEN 'large' WHEN i > 1001 THEN 'medium' END)::size
  FROM generate_series(0, 2999) i;

CREATE TYPE job_state AS ENUM ('queued', 'running', 'failed', 'done');
CREATE TABLE jobs (id int PRIMARY KEY, queue text NOT NULL, state job_state NOT NULL, priority int, run_at timestamptz,
  attempts int NOT NULL, day date NOT NULL, score float8);
CREATE INDEX ON jobs (run_at) WHERE state = 'queued';
CREATE INDEX ON jobs (queue, id) WHERE state IN ('running', 'failed');
CREATE INDEX ON jobs (id) WHERE attempts > 5;
CREATE INDEX ON jobs (priority DESC, run_at);
CREATE INDEX ON jobs (queue, priority, id);
CREATE INDEX ON jobs (day);
CREATE INDEX ON jobs (score DESC NULLS LAST);
INSERT INTO jobs SELECT i, CASE WHEN i % 300 = 0 THEN 'mail' ELSE 'default' END,
  (CASE WHEN i > 2700 THEN 'queued' WHEN i % 200 = 0 THEN 'failed' WHEN i % 333 = 0 THEN 'running' ELSE 'done' END)::job_state,
  i % 2, CASE WHEN i <> 2950 THEN timestamptz '2026-01-01' + i * interval '1 minute' END,
  CASE WHEN i % 250 = 0 THEN i / 250 ELSE 0 END, date '2020-01-01' + i / 5, CASE WHEN i % 3 = 0 THEN i / 8.0 END
  FROM generate_series(1, 3000) i;

CREATE VIEW active_users AS SELECT * FROM users WHERE deleted IS NULL;
CREATE VIEW order_counts AS SELECT user_id, count(*) AS orders, max(created) AS latest FROM orders GROUP BY user_id;
CREATE VIEW order_details AS SELECT o.*, u.email FROM orders o LEFT JOIN users u ON u.id = o.user_id;
CREATE VIEW things AS SELECT id, 'order' AS kind FROM orders UNION ALL SELECT order_id, 'item' FROM items;
