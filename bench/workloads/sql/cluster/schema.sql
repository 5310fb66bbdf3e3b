-- The tables of TPC-C that its new order and its payment use, with fewer columns and rows.
CREATE TABLE warehouse (id int PRIMARY KEY, name text, tax numeric(4, 4), ytd numeric(12, 2));
CREATE TABLE district (warehouse int, id int, name text, tax numeric(4, 4), ytd numeric(12, 2), next_order int, PRIMARY KEY (warehouse, id));
CREATE TABLE customer (warehouse int, district int, id int, name text, discount numeric(4, 4), balance numeric(12, 2), PRIMARY KEY (warehouse, district, id));
CREATE TABLE history (warehouse int, district int, customer int, paid timestamp, amount numeric(6, 2));
CREATE TABLE orders (warehouse int, district int, id int, customer int, entered timestamp, PRIMARY KEY (warehouse, district, id));
CREATE TABLE new_order (warehouse int, district int, id int, PRIMARY KEY (warehouse, district, id));
CREATE TABLE order_line (warehouse int, district int, "order" int, number int, item int, amount numeric(6, 2), PRIMARY KEY (warehouse, district, "order", number));
CREATE TABLE item (id int PRIMARY KEY, name text, price numeric(5, 2));
CREATE TABLE stock (warehouse int, item int, quantity int, orders int, PRIMARY KEY (warehouse, item));
INSERT INTO warehouse SELECT w, 'Warehouse ' || w, 0.1, 0 FROM generate_series(1, :warehouses) w;
INSERT INTO district SELECT w, d, 'District ' || d, 0.1, 0, 1 FROM generate_series(1, :warehouses) w, generate_series(1, 10) d;
INSERT INTO customer SELECT warehouse, id, c, 'Customer ' || c, 0.05, 0 FROM district, generate_series(1, 30) c;
INSERT INTO item SELECT i, 'Item ' || i, 1 + i % 90 FROM generate_series(1, 1000) i;
INSERT INTO stock SELECT w, id, 100, 0 FROM generate_series(1, :warehouses) w, item;

CREATE FUNCTION restock(place int, first int) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
  FOR i IN first..first + 9 LOOP
    UPDATE stock SET quantity = quantity + 1 WHERE warehouse = place AND item = i;
  END LOOP;
END $$;
ANALYZE;
