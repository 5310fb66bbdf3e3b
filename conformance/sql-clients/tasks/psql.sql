\d
\dt
\di
\dv
\ds
\d authors
\d+ books
\d cheap
\d books_by_price
\d authors_id_seq
\d nothing
SELECT a.name, b.title, b.price, b.tags FROM authors a LEFT JOIN books b ON b.author = a.id ORDER BY 1;
\x
SELECT * FROM books ORDER BY id LIMIT 1;
\x
SELECT title FROM books WHERE titel = 'Emma';
INSERT INTO authors (name) VALUES ('Austen');
SELECT id, price * 2 AS twice FROM books \gdesc
\set FETCH_COUNT 1
SELECT title FROM books ORDER BY 1;
