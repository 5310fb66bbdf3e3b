CREATE TABLE sales (id int PRIMARY KEY, store int NOT NULL, day int NOT NULL, amount numeric(10, 2) NOT NULL);
INSERT INTO sales SELECT n, n * 7 % 50, n % 365, n * 13 % 9000 / 10.0 FROM generate_series(1, 200000) AS n;
