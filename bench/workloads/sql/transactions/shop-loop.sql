\set p random(1, 4900)
SELECT restock(:p, 20);
