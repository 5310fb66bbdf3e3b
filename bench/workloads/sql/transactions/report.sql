\set day random(1, 200)
SELECT store, count(*), sum(amount) FROM sales WHERE day > :day GROUP BY store ORDER BY 3 DESC LIMIT 5;
