\set user random(1, 10000)
INSERT INTO jobs (payload) VALUES (jsonb_build_object('user', :user::int));
BEGIN;
SELECT id, payload FROM jobs WHERE run_at <= now() ORDER BY run_at, id LIMIT 1 FOR UPDATE SKIP LOCKED \gset
DELETE FROM jobs WHERE id = :id;
COMMIT;
