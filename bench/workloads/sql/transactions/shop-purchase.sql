\set c random(1, 2000)
\set p random(1, 5000)
BEGIN;
SELECT name, price FROM stock WHERE id = :p FOR UPDATE;
INSERT INTO lines (cart, product, amount, note) VALUES (:c, :p, 2, 'x') RETURNING id;
UPDATE stock SET amount = amount - 2 WHERE id = :p;
UPDATE carts SET total = (SELECT sum(l.amount * price) FROM lines l JOIN stock s ON s.id = product WHERE cart = :c), updated = now() WHERE id = :c;
SELECT * FROM lines WHERE cart = :c ORDER BY id DESC LIMIT 10;
COMMIT;
