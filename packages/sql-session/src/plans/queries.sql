-- Queries of the kinds that the chapter on indexes in PostgreSQL's manual describes, and that ORMs send. Each is followed
-- by the rows that PostgreSQL reads, and by a checksum of its result. See testing/rows-read.ts.

-- Equality, ranges and lists
SELECT id FROM orders WHERE id = «7»;
--> 1 read, SELECT 1 4bc2563c
SELECT id FROM orders WHERE «7» = id;
--> 1 read, SELECT 1 4bc2563c
SELECT id FROM orders WHERE id IN («1», «50», «900»);
--> 3 read, SELECT 3 c784ab26
SELECT id FROM orders WHERE id = ANY («'{1,50,900}'»);
--> 3 read, SELECT 3 c784ab26
SELECT id FROM orders WHERE id BETWEEN «100» AND «120»;
--> 21 read, SELECT 21 27cc592e
SELECT id FROM orders WHERE id > «4990»;
--> 10 read, SELECT 10 8a0eda42
SELECT id FROM orders WHERE id < «10»;
--> 9 read, SELECT 9 43eba83d
SELECT id FROM orders WHERE NOT (id >= «10»);
--> 9 read, SELECT 9 43eba83d
SELECT id FROM orders WHERE id > «5» AND id > «4990»;
--> 10 read, SELECT 10 8a0eda42
SELECT id FROM orders WHERE id = «3» + 4;
--> 1 read, SELECT 1 4bc2563c
SELECT id FROM orders WHERE user_id = «8»;
--> 2 read, SELECT 2 d4fdf3f8
SELECT id FROM orders WHERE user_id IN («8», «15»);
--> 4 read, SELECT 4 2481ff38
SELECT id FROM orders WHERE total = «9.25»;
--> 1 read, SELECT 1 9a73a02b
SELECT id FROM orders WHERE total > «1248»;
--> 10 read, SELECT 10 a062968a
SELECT id FROM orders WHERE total BETWEEN «10» AND «12.5»;
--> 11 read, SELECT 11 d479d6fe
SELECT id FROM orders WHERE updated IS NULL;
--> 7 read, SELECT 7 4bac6688
SELECT id FROM orders WHERE updated < «'2026-01-01 03:00'»;
--> 8 read, SELECT 8 ba9b4c1e
SELECT id FROM orders WHERE created >= «'2026-01-10'» AND created < «'2026-01-10 02:00'»;
--> 12 read, SELECT 12 c9e79ffe
SELECT id FROM orders WHERE created > «'2026-02-05'»::timestamptz - interval '9 hours';
--> 14 read, SELECT 14 8d7d5527
SELECT id FROM orders WHERE created < «'2026-01-02'»::date;
--> 143 read, SELECT 143 40a43e02
SELECT id FROM orders WHERE ref = «'r77'» AND note = «'n1'»;
--> 1 read, SELECT 1 d28614f2
SELECT id FROM orders WHERE id = NULL;
--> 0 read, SELECT 0 0
SELECT id FROM orders WHERE false;
--> 0 read, SELECT 0 0
SELECT id FROM orders WHERE id = ANY («'{}'»);
--> 0 read, SELECT 0 0
SELECT id FROM users WHERE email = «'U8@example.org'»;
--> 1 read, SELECT 1 7630c90
SELECT id FROM users WHERE admin;
--> 4 read, SELECT 4 c8b51ba6
SELECT id FROM users WHERE admin = «true»;
--> 4 read, SELECT 4 c8b51ba6
SELECT id FROM users WHERE admin IS TRUE;
--> 4 read, SELECT 4 c8b51ba6
SELECT id FROM users WHERE joined > «'2025-06-15'»::timestamptz;
--> 8 read, SELECT 8 c4d10af2
SELECT id FROM users WHERE joined > now() + interval '1 day';
--> 0 read, SELECT 0 0
SELECT id FROM users WHERE manager_id IS NULL;
--> 3 read, SELECT 3 6de4d3a9
SELECT id FROM jobs WHERE day = «'2020-03-01'»;
--> 5 read, SELECT 5 effda325
SELECT id FROM jobs WHERE day > «'2021-08-25'»::date - interval '5 days';
--> 11 read, SELECT 11 197e7f97
SELECT id FROM jobs WHERE day >= now();
--> 0 read, SELECT 0 0
SELECT id FROM jobs WHERE score > «372.5»;
--> 7 read, SELECT 7 58b21adb

-- Skewed values. Statements with the same text follow each other, so that they could share a plan
SELECT id FROM orders WHERE status = «'done'»;
--> 5000 read, SELECT 4490 1df8a1f2
SELECT id FROM orders WHERE status = «'new'»;
--> 10 read, SELECT 10 7cba3196
SELECT id FROM orders WHERE status = «'sent'»;
--> 500 read, SELECT 500 b0c2874c
SELECT id FROM orders WHERE status = «'lost'»;
--> 0 read, SELECT 0 0
SELECT id FROM orders WHERE status = «'done'» ORDER BY created LIMIT «20»;
--> 23 read, SELECT 20 8d5e15dd
SELECT id FROM orders WHERE status = «'new'» ORDER BY created LIMIT «20»;
--> 10 read, SELECT 10 1e04a479
SELECT id FROM orders WHERE status = «'sent'» ORDER BY created LIMIT «20»;
--> 191 read, SELECT 20 86256e22
SELECT id FROM orders WHERE status = «'lost'» ORDER BY created LIMIT «20»;
--> 0 read, SELECT 0 0
SELECT id FROM orders WHERE status = «'done'» ORDER BY id DESC LIMIT «5»;
--> 6 read, SELECT 5 826e56f6
SELECT id FROM orders WHERE status = «'new'» ORDER BY id DESC LIMIT «5»;
--> 10 read, SELECT 5 eb6a1bd7
SELECT id FROM orders WHERE status = «'sent'» ORDER BY id DESC LIMIT «5»;
--> 50 read, SELECT 5 dcc04123
SELECT id FROM orders WHERE status = «'lost'» ORDER BY id DESC LIMIT «5»;
--> 0 read, SELECT 0 0
SELECT id FROM orders WHERE user_id = «1» ORDER BY id LIMIT «10»;
--> 30 read, SELECT 10 20888b2f
SELECT id FROM orders WHERE user_id = «8» ORDER BY id LIMIT «10»;
--> 2 read, SELECT 2 d4fdf3f8
SELECT id FROM orders WHERE user_id = «1» AND status = «'new'»;
--> 10 read, SELECT 3 55077708
SELECT id FROM orders WHERE user_id = «8» AND status = «'done'»;
--> 2 read, SELECT 0 0
SELECT id FROM orders WHERE status IN («'new'», «'lost'»);
--> 10 read, SELECT 10 7cba3196
SELECT id FROM orders WHERE status = ANY («'{done,sent}'»);
--> 5000 read, SELECT 4990 e227e14c
SELECT id FROM orders WHERE status = ANY («'{new,lost}'»);
--> 10 read, SELECT 10 7cba3196
SELECT id FROM orders WHERE created > «'2026-01-01'»;
--> 5000 read, SELECT 5000 232b31c8
SELECT id FROM orders WHERE created > «'2026-02-04 15:00'»;
--> 14 read, SELECT 14 8d7d5527
SELECT count(*) FROM orders WHERE status = «'new'»;
--> 10 read, SELECT 1 623362e9

-- Patterns and indexes on expressions
SELECT id FROM orders WHERE ref LIKE «'%123'»;
--> 5000 read, SELECT 5 c3d477e9
SELECT id FROM orders WHERE ref LIKE «'r123%'»;
--> 11 read, SELECT 11 6fd4478f
SELECT id FROM orders WHERE ref LIKE «'r12_4'»;
--> 111 read, SELECT 10 9e57e182
SELECT id FROM orders WHERE ref LIKE «'r1234'»;
--> 1 read, SELECT 1 cd842403
SELECT id FROM orders WHERE ref LIKE «'r123'» || '%';
--> 11 read, SELECT 11 6fd4478f
SELECT id FROM orders WHERE ref ~ «'^r123'»;
--> 11 read, SELECT 11 6fd4478f
SELECT id FROM orders WHERE ref ~ «'^r1234?'»;
--> 11 read, SELECT 11 6fd4478f
SELECT id FROM orders WHERE ref ^@ «'r123'»;
--> 11 read, SELECT 11 6fd4478f
SELECT id FROM orders WHERE ref LIKE «'r123%'» OR ref LIKE «'r321%'»;
--> 22 read, SELECT 22 ab44aeef
SELECT id FROM orders WHERE ref LIKE «'r123%'» ESCAPE '!';
--> 11 read, SELECT 11 6fd4478f
SELECT id FROM users WHERE email LIKE «'U19%'» ORDER BY email LIMIT «5»;
--> 5 read, SELECT 5 3f4c48c7
SELECT id FROM users WHERE email::text LIKE «'U123%'»;
--> 11 read, SELECT 11 6fd4478f
SELECT id FROM users WHERE starts_with(email, «'U123'»);
--> 11 read, SELECT 11 6fd4478f
SELECT id FROM users WHERE lower(email) = «'u7@example.org'»;
--> 1 read, SELECT 1 4bc2563c
SELECT id FROM users WHERE lower(email) = lower(«'U8@example.org'»);
--> 1 read, SELECT 1 7630c90
SELECT id FROM users WHERE lower(email) IN («'u7@example.org'», «'u9@example.org'»);
--> 2 read, SELECT 2 b1905cc
SELECT id FROM users WHERE lower(email) LIKE «'u123%'»;
--> 11 read, SELECT 11 6fd4478f
SELECT id FROM users WHERE upper(email) = «'U7@EXAMPLE.ORG'»;
--> 1 read, SELECT 1 4bc2563c
SELECT id FROM users WHERE meta->>«'age'» = «'7'»;
--> 2000 read, SELECT 4 2ad69c2c
SELECT id FROM users WHERE meta->>«'plan'» = «'p7'»;
--> 7 read, SELECT 7 634d15c2
SELECT id FROM users WHERE date_trunc(«'week'», joined) = «'2021-03-01'»;
--> 7 read, SELECT 7 4c9ef887
SELECT id FROM users WHERE date_trunc(«'month'», joined) = «'2021-03-01'»;
--> 2000 read, SELECT 31 6fbcfc8d
SELECT o.id FROM orders o LEFT JOIN users u ON u.id = o.user_id WHERE u.meta->>'plan' = «'p8'»;
--> 21 read, SELECT 12 ae96fa2f
SELECT i.line FROM items i LEFT JOIN orders o ON o.id = i.order_id WHERE o.total > «1248»;
--> 20 read, SELECT 6 1e30322f
SELECT id FROM users ORDER BY lower(email) LIMIT «10»;
--> 10 read, SELECT 10 c487c14b
SELECT id FROM users WHERE first || ' ' || last = «'f7 n7'»;
--> 1 read, SELECT 1 4bc2563c
SELECT id FROM users WHERE meta->>'plan' = «'p7'»;
--> 7 read, SELECT 7 634d15c2
SELECT id FROM users WHERE meta->>'plan' = ANY («'{p7,p8}'»);
--> 14 read, SELECT 14 e2b20576
SELECT id FROM users WHERE (meta->>'age')::int < «3»;
--> 12 read, SELECT 12 aadc91b4
SELECT id FROM users ORDER BY (meta->>'age')::int DESC, id LIMIT «10»;
--> 13 read, SELECT 10 efe12ffa

-- Multicolumn indexes, and combinations of indexes
SELECT id FROM users WHERE last = «'n7'»;
--> 5 read, SELECT 5 47dd0c2d
SELECT id FROM users WHERE last = «'n7'» AND first = «'f7'»;
--> 1 read, SELECT 1 4bc2563c
SELECT id FROM users WHERE last = «'n7'» AND first > «'f3'»;
--> 4 read, SELECT 4 fc3b4e99
SELECT id FROM users WHERE (last, first) IN ((«'n7'», «'f7'»), («'n8'», «'f8'»));
--> 2 read, SELECT 2 ae5897b2
SELECT id FROM users WHERE id = «5» OR email = «'U8@example.org'»;
--> 2 read, SELECT 2 43c94dd3
SELECT id FROM users WHERE country_id = «7» OR manager_id = «9» OR admin;
--> 22 read, SELECT 22 61a340b1
SELECT id FROM users WHERE country_id = «7» AND last = «'n7'»;
--> 19 read, SELECT 1 4bc2563c
SELECT id FROM users WHERE («'n7'»::text IS NULL OR last = «'n7'»);
--> 5 read, SELECT 5 47dd0c2d
SELECT id FROM users WHERE («''» = '' OR first = «''») AND («'n7'» = '' OR last = «'n7'»);
--> 5 read, SELECT 5 47dd0c2d
SELECT id FROM users WHERE last = coalesce(«'n7'», last);
--> 5 read, SELECT 5 47dd0c2d
SELECT id FROM jobs WHERE run_at = «'2026-01-01 05:00'»;
--> 3000 read, SELECT 1 305fab40
SELECT id FROM jobs WHERE queue = «'mail'» AND priority = «0»;
--> 10 read, SELECT 10 7ea9d91a
SELECT id FROM orders WHERE updated IS NULL OR updated < «'2026-01-01 02:00'»;
--> 12 read, SELECT 12 e6ad2ef8
SELECT id FROM orders WHERE id < «5» OR id > «4995»;
--> 9 read, SELECT 9 d1d13f3b
SELECT * FROM items WHERE order_id = «4000»;
--> 2 read, SELECT 2 42fbd50a
SELECT * FROM items WHERE order_id = «4000» AND line = «1»;
--> 1 read, SELECT 1 35d7674f
SELECT * FROM items WHERE order_id IN («4000», «4001», «4500»);
--> 6 read, SELECT 6 8e8c4f23
SELECT * FROM items WHERE (order_id, line) IN ((«4000», «0»), («4001», «1»));
--> 2 read, SELECT 2 3411df71

-- Partial indexes and queues
SELECT id FROM users WHERE login = «'l7'» AND deleted IS NULL;
--> 1 read, SELECT 1 4bc2563c
SELECT id FROM users WHERE login = «'l10'»;
--> 2000 read, SELECT 1 623362e9
SELECT id FROM users WHERE deleted IS NULL ORDER BY login LIMIT «10»;
--> 10 read, SELECT 10 eea11517
SELECT id FROM active_users WHERE login IN («'l7'», «'l10'»);
--> 1 read, SELECT 1 4bc2563c
SELECT id FROM orders WHERE billed IS NOT TRUE;
--> 12 read, SELECT 12 656ec3e7
SELECT id FROM orders WHERE billed IS NOT TRUE AND id < «4000»;
--> 9 read, SELECT 9 17a7e1c5
SELECT id FROM jobs WHERE state = «'queued'» ORDER BY run_at LIMIT «5»;
--> 5 read, SELECT 5 f418bc2
SELECT id FROM jobs WHERE state = «'done'» ORDER BY run_at LIMIT «5»;
--> 3000 read, SELECT 5 aec00bf4
SELECT id FROM jobs WHERE state = «'queued'» ORDER BY run_at DESC LIMIT «5»;
--> 5 read, SELECT 5 ced59584
SELECT id FROM jobs WHERE state = «'queued'» AND run_at IS NULL;
--> 1 read, SELECT 1 2ef7e2d4
SELECT id FROM jobs WHERE state = «'queued'» AND run_at <= «'2026-06-01'» ORDER BY run_at, id LIMIT «1» FOR UPDATE SKIP LOCKED;
--> 33 read, SELECT 1 78d18198
SELECT id FROM jobs WHERE state = «'failed'»;
--> 21 read, SELECT 13 901805d
SELECT id FROM jobs WHERE state = «'done'»;
--> 3000 read, SELECT 2679 c625de04
SELECT id FROM jobs WHERE state IN («'failed'», «'running'») AND queue = «'default'» ORDER BY id LIMIT «3»;
--> 3 read, SELECT 3 f0fe9ef6
SELECT id FROM jobs WHERE state = «'failed'» OR state = «'running'»;
--> 21 read, SELECT 21 df049232
SELECT id FROM jobs WHERE attempts > «5»;
--> 7 read, SELECT 7 ccd905
SELECT id FROM jobs WHERE attempts > «4»;
--> 3000 read, SELECT 8 2ffcf436
SELECT id FROM jobs WHERE attempts >= «8»;
--> 7 read, SELECT 5 c5b6918d
SELECT id FROM jobs WHERE attempts >= «5»;
--> 3000 read, SELECT 8 2ffcf436
SELECT id FROM jobs WHERE attempts = «7»;
--> 7 read, SELECT 1 4f4b4377
SELECT min(run_at) FROM jobs WHERE state = «'queued'»;
--> 1 read, SELECT 1 3fc3aeec

-- Lists and pages
SELECT id FROM orders ORDER BY id LIMIT «4000»;
--> 4000 read, SELECT 4000 eae746c9
SELECT id FROM orders ORDER BY id LIMIT «20»;
--> 20 read, SELECT 20 c599621c
SELECT id FROM orders ORDER BY id DESC LIMIT «20» OFFSET «40»;
--> 60 read, SELECT 20 cf2ed12b
SELECT id FROM orders ORDER BY created DESC LIMIT «20»;
--> 20 read, SELECT 20 9f8139ba
SELECT id FROM orders ORDER BY created DESC, id DESC LIMIT «20»;
--> 21 read, SELECT 20 9f8139ba
SELECT id FROM orders ORDER BY created FETCH FIRST 5 ROWS WITH TIES;
--> 6 read, SELECT 5 aec00bf4
SELECT id FROM orders ORDER BY updated LIMIT «20»;
--> 20 read, SELECT 20 bfadf1e1
SELECT id FROM orders ORDER BY updated DESC, id LIMIT «20»;
--> 21 read, SELECT 20 dc2a7136
SELECT id FROM orders ORDER BY total DESC LIMIT «10»;
--> 10 read, SELECT 10 a3b9327b
SELECT id FROM orders ORDER BY id, note LIMIT «10»;
--> 11 read, SELECT 10 850e7c3a
SELECT id FROM orders WHERE updated > «'2026-02-20'» ORDER BY updated LIMIT «20»;
--> 20 read, SELECT 20 d547ab27
SELECT id FROM orders WHERE updated IS NOT NULL ORDER BY updated DESC LIMIT «20»;
--> 20 read, SELECT 20 557a1f2c
SELECT id FROM orders WHERE note = «'n1'» ORDER BY created DESC LIMIT «10»;
--> 40 read, SELECT 10 845847f1
SELECT id FROM orders WHERE user_id = «1» ORDER BY created DESC LIMIT «10»;
--> 30 read, SELECT 10 57bacc40
SELECT id FROM orders WHERE user_id = «1» ORDER BY user_id, created LIMIT «10»;
--> 30 read, SELECT 10 20888b2f
SELECT id FROM orders WHERE user_id IN («1», «8») ORDER BY user_id, created DESC LIMIT «10»;
--> 10 read, SELECT 10 57bacc40
SELECT id FROM orders ORDER BY user_id, created DESC LIMIT «10»;
--> 10 read, SELECT 10 57bacc40
SELECT id FROM orders WHERE id > «2500» ORDER BY id LIMIT «20»;
--> 20 read, SELECT 20 32c94528
SELECT id FROM orders WHERE (created, id) < («'2026-01-20'», «2736») ORDER BY created DESC, id DESC LIMIT «20»;
--> 22 read, SELECT 20 678aa38a
SELECT id FROM orders WHERE created <= (SELECT created FROM orders WHERE id = «3000») ORDER BY created DESC LIMIT «10» OFFSET «1»;
--> 12 read, SELECT 10 d06b84b4
SELECT id FROM jobs ORDER BY priority DESC, run_at LIMIT «10»;
--> 10 read, SELECT 10 55d55b1e
SELECT id FROM jobs ORDER BY priority, run_at DESC LIMIT «10»;
--> 10 read, SELECT 10 5602c69b
SELECT id FROM jobs ORDER BY score DESC NULLS LAST LIMIT «10»;
--> 10 read, SELECT 10 dfd7ceb5
SELECT id FROM jobs ORDER BY day DESC, id LIMIT «10»;
--> 12 read, SELECT 10 41835efc
SELECT id FROM jobs WHERE queue = «'default'» ORDER BY priority, id LIMIT «10»;
--> 10 read, SELECT 10 34a8aafd
SELECT id FROM jobs WHERE queue = «'default'» AND (priority, id) > («0», «2990») ORDER BY priority, id LIMIT «10»;
--> 10 read, SELECT 10 6e50c329
SELECT id FROM jobs WHERE (queue, priority, id) < («'default'», «1», «9») ORDER BY queue DESC, priority DESC, id DESC LIMIT «10»;
--> 10 read, SELECT 10 c17fc60a
SELECT id FROM users ORDER BY last, first LIMIT «10»;
--> 10 read, SELECT 10 61e2228f
SELECT email FROM users ORDER BY email DESC LIMIT «10»;
--> 10 read, SELECT 10 f0d6c0c7
SELECT id FROM users WHERE email IS NULL ORDER BY id DESC;
--> 2 read, SELECT 2 752d033
SELECT size, order_id FROM items ORDER BY size, order_id LIMIT «10»;
--> 10 read, SELECT 10 65cde7ad
SELECT size, order_id FROM items ORDER BY size DESC, order_id DESC LIMIT «10»;
--> 10 read, SELECT 10 ecdd72c8
SELECT size, order_id FROM items WHERE size >= «'large'» ORDER BY size DESC, order_id DESC LIMIT «10»;
--> 10 read, SELECT 10 3da00501
SELECT order_id FROM items WHERE size < «'medium'»;
--> 3 read, SELECT 3 63491e
SELECT order_id FROM items WHERE size > «'large'»;
--> 3 read, SELECT 3 d0dff537
SELECT min(size), max(size) FROM items;
--> 2 read, SELECT 1 64077374
SELECT total FROM orders UNION ALL SELECT total FROM orders WHERE billed ORDER BY 1 DESC LIMIT «5»;
--> 5003 read, SELECT 5 167d3809
SELECT id FROM orders WHERE CASE WHEN «8»::int IS NULL THEN true ELSE user_id = «8» END ORDER BY id;
--> 2 read, SELECT 2 d4fdf3f8
SELECT id, lag(created) OVER (ORDER BY id), sum(total) OVER (ORDER BY id) FROM orders ORDER BY id LIMIT «5»;
--> 6 read, SELECT 5 d707ef3c
SELECT product, sum(quantity) OVER (ORDER BY product) FROM items ORDER BY product LIMIT «7»;
--> 11 read, SELECT 7 2776cece
SELECT 1 FROM orders LIMIT «10»;
--> 10 read, SELECT 10 84f4915e
SELECT 1 FROM orders WHERE note = «'n1'» LIMIT «1»;
--> 1 read, SELECT 1 9a73a02b
SELECT count(*) FROM (SELECT 1 FROM orders WHERE status = «'done'» LIMIT «10») s;
--> 12 read, SELECT 1 623362e9
SELECT * FROM (SELECT id FROM orders ORDER BY created DESC) s LIMIT «10»;
--> 10 read, SELECT 10 8a0eda42
SELECT id, row_number() OVER (ORDER BY created) FROM orders ORDER BY created LIMIT «10»;
--> 11 read, SELECT 10 cb930f17
SELECT * FROM (SELECT id, rank() OVER (ORDER BY total DESC) AS n FROM orders) s WHERE n <= «10»;
--> 12 read, SELECT 10 f4906f5b

-- Minima, maxima and groups
SELECT max(id) FROM orders;
--> 1 read, SELECT 1 f3afe10f
SELECT min(created), max(created) FROM orders;
--> 2 read, SELECT 1 d58eda31
SELECT min(updated), max(updated), max(id) FROM orders;
--> 3 read, SELECT 1 cfa64552
SELECT coalesce(max(id), 0) + 1 FROM orders;
--> 1 read, SELECT 1 56ee7371
SELECT max(total) FROM orders;
--> 1 read, SELECT 1 b1f4b892
SELECT min(score) FROM jobs;
--> 1 read, SELECT 1 eb41cfbf
SELECT max(email) FROM users;
--> 1 read, SELECT 1 754e2fea
SELECT max(lower(email)) FROM users;
--> 1 read, SELECT 1 59027e94
SELECT max(created) FROM orders WHERE user_id = «1»;
--> 1 read, SELECT 1 78deb621
SELECT min(id) FROM orders WHERE id > «100»;
--> 1 read, SELECT 1 e53ce666
SELECT min(id), max(id) FROM orders WHERE status = «'done'»;
--> 4 read, SELECT 1 ae3bae6c
SELECT max(id) FROM orders WHERE status = «'lost'»;
--> 0 read, SELECT 1 ba40e070
SELECT max(id) FROM things;
--> 2 read, SELECT 1 f3afe10f
SELECT id FROM orders WHERE created = (SELECT max(created) FROM orders);
--> 2 read, SELECT 1 f3afe10f
SELECT id, (SELECT max(created) FROM orders WHERE user_id = u.id) FROM users u WHERE id < «4»;
--> 6 read, SELECT 3 2941f400
SELECT product, sum(quantity) FROM items GROUP BY product ORDER BY product LIMIT «5»;
--> 26 read, SELECT 5 a04cb27c
SELECT DISTINCT product FROM items ORDER BY product DESC LIMIT «5»;
--> 21 read, SELECT 5 68e22710
SELECT DISTINCT total FROM orders ORDER BY total LIMIT «5»;
--> 5 read, SELECT 5 6c4cb222
SELECT DISTINCT ON (order_id) order_id, line FROM items ORDER BY order_id, line LIMIT «5»;
--> 9 read, SELECT 5 375f9b6f
SELECT user_id, count(*) FROM orders GROUP BY user_id HAVING user_id = «8»;
--> 2 read, SELECT 1 ae5f379d
SELECT DISTINCT id, note, created FROM orders ORDER BY id LIMIT «10»;
--> 5000 read, SELECT 10 57d5c7fe
SELECT DISTINCT id, note, created FROM orders ORDER BY created DESC LIMIT «10»;
--> 5000 read, SELECT 10 a6a354e1

-- Joins
SELECT o.id, u.email FROM orders o JOIN users u ON u.id = o.user_id WHERE u.email = «'U8@example.org'»;
--> 3 read, SELECT 2 80260c63
SELECT o.id, u.email FROM orders o JOIN users u ON u.id = o.user_id ORDER BY o.created DESC LIMIT «20»;
--> 35 read, SELECT 20 8236ce4f
SELECT o.id, u.email FROM orders o JOIN users u ON u.id = o.user_id WHERE o.status = «'new'»;
--> 20 read, SELECT 10 c5b6964c
SELECT o.id, u.email FROM orders o JOIN users u ON u.id = o.user_id WHERE lower(u.email) LIKE «'u123@%'»;
--> 2 read, SELECT 1 184f39c1
SELECT o.id, u.email FROM users u JOIN orders o ON o.user_id = u.id WHERE u.email = «'U8@example.org'»;
--> 3 read, SELECT 2 80260c63
SELECT o.id, u.email FROM users u JOIN orders o ON o.user_id = u.id ORDER BY o.created DESC LIMIT «20»;
--> 35 read, SELECT 20 8236ce4f
SELECT o.id, u.email FROM users u JOIN orders o ON o.user_id = u.id WHERE o.status = «'new'»;
--> 20 read, SELECT 10 c5b6964c
SELECT o.id, u.email FROM users u JOIN orders o ON o.user_id = u.id WHERE lower(u.email) LIKE «'u123@%'»;
--> 2 read, SELECT 1 184f39c1
SELECT o.id, u.email FROM orders o LEFT JOIN users u ON u.id = o.user_id WHERE u.email = «'U8@example.org'»;
--> 3 read, SELECT 2 80260c63
SELECT o.id, u.email FROM orders o LEFT JOIN users u ON u.id = o.user_id ORDER BY o.created DESC LIMIT «20»;
--> 35 read, SELECT 20 8236ce4f
SELECT o.id, u.email FROM orders o LEFT JOIN users u ON u.id = o.user_id WHERE o.status = «'new'»;
--> 20 read, SELECT 10 c5b6964c
SELECT o.id, u.email FROM orders o LEFT JOIN users u ON u.id = o.user_id WHERE lower(u.email) LIKE «'u123@%'»;
--> 2 read, SELECT 1 184f39c1
SELECT o.id, u.email FROM users u RIGHT JOIN orders o ON u.id = o.user_id WHERE u.id IN («8», «15»);
--> 6 read, SELECT 4 61a255d3
SELECT o.id, u.email FROM users u FULL JOIN orders o ON u.id = o.user_id WHERE o.id = «8»;
--> 2 read, SELECT 1 e6384242
SELECT o.id, u.email FROM users u FULL JOIN orders o ON u.id = o.user_id WHERE u.id = «8»;
--> 3 read, SELECT 2 80260c63
SELECT o.id, u.email FROM users u LEFT JOIN orders o ON u.id = o.user_id ORDER BY u.id DESC, o.id LIMIT «10»;
--> 11 read, SELECT 10 3e4cc507
SELECT o.id, u.email FROM users u JOIN orders o ON u.id = o.user_id WHERE u.id = «1» ORDER BY o.created DESC LIMIT «10»;
--> 31 read, SELECT 10 65763093
SELECT o.id, u.email FROM users u, orders o, countries c WHERE u.id = o.user_id AND c.id = u.country_id AND c.code = «'c7'»;
--> 192 read, SELECT 23 94b1578e
SELECT o.id, u.email FROM items i LEFT JOIN orders o ON o.id = i.order_id LEFT JOIN users u ON u.id = o.user_id WHERE u.email = «'U8@example.org'»;
--> 3 read, SELECT 0 0
SELECT o.id, u.email FROM users u JOIN orders o ON o.user_id = u.id JOIN items i ON i.order_id = o.id WHERE i.product = «7»;
--> 15 read, SELECT 5 545f306c
SELECT o.id, u.email FROM users u JOIN orders o ON o.user_id = u.id JOIN items i ON i.order_id = o.id ORDER BY o.id DESC LIMIT «10»;
--> 20 read, SELECT 10 45fb6c16
SELECT o.id, u.email FROM users u, LATERAL (SELECT id FROM orders WHERE user_id = u.id ORDER BY created DESC LIMIT «3») o WHERE u.id < «5»;
--> 1676 read, SELECT 8 32ebfc88
SELECT o.id, u.email FROM users u LEFT JOIN LATERAL (SELECT id FROM orders WHERE user_id = u.id ORDER BY created DESC LIMIT 1) o ON true ORDER BY u.id LIMIT «10»;
--> 20 read, SELECT 10 92bf6eee
SELECT o.id, u.email FROM (SELECT * FROM users ORDER BY joined DESC LIMIT «10») u LEFT JOIN orders o ON o.user_id = u.id;
--> 5010 read, SELECT 10 3439f3c
SELECT 1 FROM orders o JOIN users u ON u.id = o.user_id LIMIT «10»;
--> 11 read, SELECT 10 84f4915e
SELECT u.id, m.email FROM users u JOIN users m ON m.id = u.manager_id WHERE m.last = «'n7'»;
--> 15 read, SELECT 8 9d4d46fb
SELECT u.id, count(o.id) FROM users u LEFT JOIN orders o ON o.user_id = u.id GROUP BY u.id ORDER BY u.id DESC LIMIT «10»;
--> 11 read, SELECT 10 a13c508a
SELECT o.id FROM unnest(«'{1,2,3}'»::int[]) n JOIN orders o ON o.id = n;
--> 3 read, SELECT 3 6de4d3a9
SELECT o.id FROM orders o JOIN (VALUES («'r1'»), («'r2'»)) v (ref) USING (ref);
--> 2 read, SELECT 2 ea38e328
SELECT max(id) FROM order_details;
--> 5000 read, SELECT 1 f3afe10f
SELECT id FROM order_details WHERE email = «'U8@example.org'»;
--> 3 read, SELECT 2 d4fdf3f8
SELECT u.id FROM users u LEFT JOIN orders o ON o.user_id = u.id WHERE o.id IS NULL ORDER BY u.id DESC LIMIT «5»;
--> 7000 read, SELECT 5 83720116

-- Subqueries, views and set operations
SELECT id FROM orders o WHERE EXISTS (SELECT 1 FROM users u WHERE u.id = o.user_id AND u.email = «'U8@example.org'»);
--> 3 read, SELECT 2 d4fdf3f8
SELECT id FROM orders o WHERE user_id IN (SELECT id FROM users WHERE email = «'U8@example.org'»);
--> 3 read, SELECT 2 d4fdf3f8
SELECT id FROM orders o WHERE user_id = (SELECT id FROM users WHERE email = «'U8@example.org'»);
--> 3 read, SELECT 2 d4fdf3f8
SELECT id FROM orders o WHERE id = «8» AND user_id IN (SELECT id FROM users WHERE deleted IS NULL);
--> 2 read, SELECT 1 7630c90
SELECT id FROM orders o WHERE user_id IN (SELECT id FROM users WHERE NOT admin) ORDER BY created DESC LIMIT «10»;
--> 18 read, SELECT 10 375510ef
SELECT id FROM orders o WHERE EXISTS (SELECT 1 FROM items WHERE order_id = o.id AND product = «7»);
--> 10 read, SELECT 5 bbfb6a26
SELECT id FROM orders o WHERE NOT EXISTS (SELECT 1 FROM items WHERE order_id = o.id) ORDER BY id LIMIT «10»;
--> 11 read, SELECT 10 850e7c3a
SELECT id FROM orders o WHERE (user_id, id) IN (SELECT id, manager_id FROM users WHERE last = «'n8'»);
--> 409 read, SELECT 0 0
SELECT id FROM orders o WHERE id IN (SELECT o2.id FROM orders o2 JOIN users u ON u.id = o2.user_id WHERE u.email = «'U8@example.org'» AND o2.id IS NOT NULL);
--> 5 read, SELECT 2 d4fdf3f8
SELECT id FROM users u WHERE id = «1» AND EXISTS (SELECT 1 FROM orders WHERE user_id = u.id);
--> 2 read, SELECT 1 9a73a02b
SELECT id FROM users u WHERE EXISTS (SELECT 1 FROM orders WHERE user_id = u.id) ORDER BY id LIMIT «10»;
--> 1693 read, SELECT 10 850e7c3a
SELECT id FROM users u WHERE EXISTS (SELECT 1 FROM orders WHERE user_id = u.id AND status = «'new'»);
--> 18 read, SELECT 8 a50641e7
SELECT id FROM users u WHERE EXISTS (SELECT 1 FROM orders o WHERE o.user_id = u.id AND EXISTS (SELECT 1 FROM items WHERE order_id = o.id AND product = «7»));
--> 11 read, SELECT 1 9a73a02b
SELECT id FROM users u WHERE EXISTS (SELECT 1 AS a FROM orders WHERE ref = «'r8'» AND user_id = u.id LIMIT 1);
--> 2 read, SELECT 1 6de13773
SELECT EXISTS (SELECT 1 FROM orders WHERE status = «'done'»);
--> 2 read, SELECT 1 66891696
SELECT id, (SELECT count(*) FROM orders WHERE user_id = u.id) FROM users u ORDER BY joined DESC LIMIT «10»;
--> 10 read, SELECT 10 a13c508a
SELECT * FROM order_counts WHERE user_id = «8»;
--> 2 read, SELECT 1 214c74f
SELECT * FROM order_counts ORDER BY user_id DESC LIMIT «5»;
--> 5000 read, SELECT 5 8a50d3b
SELECT c.* FROM users u JOIN order_counts c ON c.user_id = u.id WHERE u.id = «8»;
--> 3 read, SELECT 1 214c74f
SELECT c.* FROM users u LEFT JOIN order_counts c ON c.user_id = u.id WHERE u.id = «8»;
--> 3 read, SELECT 1 214c74f
SELECT * FROM things WHERE id = «4000»;
--> 3 read, SELECT 3 5bea7f78
SELECT id FROM things ORDER BY id DESC LIMIT «10»;
--> 11 read, SELECT 10 889d08a5
SELECT t.* FROM users u JOIN things t ON t.id = u.id WHERE u.admin;
--> 8 read, SELECT 4 8d6940a7
SELECT id FROM orders WHERE ref = «'r1'» UNION SELECT id FROM orders WHERE user_id = «8»;
--> 3 read, SELECT 2 d4fdf3f8
SELECT * FROM (SELECT id FROM users UNION SELECT id FROM jobs) s WHERE id = «8»;
--> 2 read, SELECT 1 7630c90
SELECT * FROM (SELECT id FROM users INTERSECT SELECT id FROM jobs) s WHERE id = «8»;
--> 2 read, SELECT 1 7630c90
SELECT * FROM (SELECT id, user_id, row_number() OVER (PARTITION BY user_id ORDER BY created) AS n FROM orders) s WHERE user_id = «8» AND n = 1;
--> 2 read, SELECT 1 bb869f28
SELECT * FROM (SELECT DISTINCT ON (user_id) user_id, id FROM orders ORDER BY user_id, created DESC) s WHERE user_id = «8»;
--> 2 read, SELECT 1 35346f2c
SELECT * FROM (SELECT total, count(*) FROM orders GROUP BY total) s WHERE total = «9.25»;
--> 1 read, SELECT 1 998dc2d8
WITH recent AS (SELECT * FROM orders WHERE billed) SELECT id FROM recent ORDER BY created DESC LIMIT «5»;
--> 5 read, SELECT 5 9d898aa8
WITH RECURSIVE chain AS (SELECT id, manager_id FROM users WHERE id = «1999» UNION ALL SELECT u.id, u.manager_id FROM users u JOIN chain c ON u.id = c.manager_id) SELECT id FROM chain;
--> 10001 read, SELECT 6 a0345e7c
WITH RECURSIVE team AS (SELECT id FROM users WHERE id = «100» UNION ALL SELECT u.id FROM users u JOIN team t ON u.manager_id = t.id) SELECT id FROM team;
--> 22 read, SELECT 21 9daec0e9

-- Writes, which leave the data as it is
UPDATE jobs SET attempts = attempts WHERE id = (SELECT id FROM jobs WHERE state = «'queued'» ORDER BY run_at LIMIT 1 FOR UPDATE SKIP LOCKED) RETURNING id;
--> 2 read, UPDATE 1 78d18198
WITH next AS (SELECT id FROM jobs ORDER BY priority DESC, run_at LIMIT «5» FOR UPDATE SKIP LOCKED) UPDATE jobs SET attempts = attempts FROM next WHERE jobs.id = next.id RETURNING jobs.id;
--> 10 read, UPDATE 5 48209818
UPDATE orders SET note = note WHERE id IN (SELECT id FROM orders ORDER BY created LIMIT «5» FOR UPDATE);
--> 10 read, UPDATE 5 0
UPDATE orders o SET note = note FROM users u WHERE u.id = o.user_id AND u.email = «'U8@example.org'»;
--> 4 read, UPDATE 2 0
DELETE FROM orders WHERE status = «'lost'»;
--> 0 read, DELETE 0 0
DELETE FROM items i USING orders o WHERE o.id = i.order_id AND o.ref = «'r1'»;
--> 1 read, DELETE 0 0
INSERT INTO users (id, email, login, admin, joined) VALUES (0, 'x', «'l7'», false, '2020-01-01') ON CONFLICT (login) WHERE deleted IS NULL DO NOTHING;
--> 0 read, INSERT 0 0 0
