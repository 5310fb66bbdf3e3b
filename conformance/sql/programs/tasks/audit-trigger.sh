echo fdc3ade
psql -Xq -v ON_ERROR_STOP=1 -f "$PROGRAMS/audit-trigger/audit.sql"
psql -XAq <<'END'
CREATE TABLE accounts (id int PRIMARY KEY, name text, tags text[], seen date);
SELECT audit.audit_table('accounts', true, true, '{seen}');
INSERT INTO accounts VALUES (1, 'Ann', '{a,b}');
UPDATE accounts SET seen = '2026-01-01';
UPDATE accounts SET name = NULL;
DELETE FROM accounts;
TRUNCATE accounts;
SELECT relid::regclass, action, row_data, changed_fields, statement_only, client_query, client_addr, application_name
  FROM audit.logged_actions ORDER BY event_id;
SELECT count(DISTINCT transaction_id) FROM audit.logged_actions;
TABLE audit.tableslist;
END
