CREATE TABLE jobs (id bigserial PRIMARY KEY, run_at timestamptz NOT NULL DEFAULT now(), payload jsonb NOT NULL);
CREATE INDEX ON jobs (run_at, id);
INSERT INTO jobs (payload) SELECT jsonb_build_object('user', n) FROM generate_series(1, 10000) n;
