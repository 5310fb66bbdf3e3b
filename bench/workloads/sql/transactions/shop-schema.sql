CREATE TABLE carts (id int PRIMARY KEY, owner int, total numeric(12, 2) NOT NULL DEFAULT 0, updated timestamptz);
CREATE TABLE lines (id bigserial PRIMARY KEY, cart int REFERENCES carts, product int, amount int CHECK (amount > 0), note text);
CREATE TABLE stock (id int PRIMARY KEY, name text, amount int, price numeric(10, 2));
CREATE INDEX ON lines (cart);
CREATE INDEX ON carts (owner);
INSERT INTO carts SELECT i, i % 500 FROM generate_series(1, 2000) i;
INSERT INTO stock SELECT i, md5(i::text), 100000, i % 50 + 0.99 FROM generate_series(1, 5000) i;
CREATE FUNCTION restock(first int, n int) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
  FOR i IN first..first + n - 1 LOOP
    UPDATE stock SET amount = amount + 1 WHERE id = i;
  END LOOP;
END $$;
ANALYZE;
