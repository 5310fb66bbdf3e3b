echo bdd0813
sql() { psql --no-psqlrc --no-align --quiet -v VERBOSITY=sqlstate "$@"; }
. "$TASKS/supabase-project.sh"
grep -v ' publication ' "$PROGRAMS/supabase/schema.sql" | sql -v ON_ERROR_STOP=1
sql <<'END'
SET ROLE anon;
INSERT INTO auth.users SELECT md5(name)::uuid, jsonb_build_object('full_name', name) FROM unnest(ARRAY['Ann', 'Bob']) name;
SET ROLE service_role;
INSERT INTO customers SELECT id, 'cus_' || full_name FROM users;
INSERT INTO products (id, name) VALUES ('pro', 'Pro');
INSERT INTO prices (id, product_id, currency, type) VALUES ('monthly', 'pro', 'eur', 'recurring');
INSERT INTO subscriptions (id, user_id, status, price_id) SELECT 'sub_' || full_name, id, 'active', 'monthly' FROM users;
BEGIN;
SELECT set_config('role', 'authenticated', true), set_config('request.jwt.claims', jsonb_build_object('sub', md5('Ann'))::text, true);
SELECT s.id, status, p.name FROM subscriptions s JOIN prices ON prices.id = price_id JOIN products p ON p.id = product_id;
SELECT * FROM customers;
UPDATE users SET avatar_url = 'ann.png' RETURNING full_name;
DELETE FROM subscriptions RETURNING id;
COMMIT;
SET ROLE anon;
SELECT (SELECT count(*) FROM users), (SELECT count(*) FROM products);
INSERT INTO products (id) VALUES ('free');
SELECT * FROM auth.users;
RESET ROLE;
SELECT full_name, avatar_url FROM users ORDER BY 1;
SELECT tablename, policyname, cmd, qual FROM pg_policies ORDER BY 1, 2;
END
