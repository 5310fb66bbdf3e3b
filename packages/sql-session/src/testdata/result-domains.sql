CREATE DOMAIN tenths AS numeric(4,1) CHECK (VALUE > 0);
--> CREATE DOMAIN
CREATE FUNCTION pair(n numeric, OUT a int, OUT d tenths) LANGUAGE sql AS 'SELECT 1, n';
--> CREATE FUNCTION
SELECT * FROM pair(1.26);
--> SELECT 1 (a 23, d 1700)
--> ["1","1.3"]
SELECT pair(-1);
--> ERROR 23514: value for domain tenths violates check constraint "tenths_check"
CREATE FUNCTION pairs(n numeric) RETURNS TABLE (a int, d tenths) LANGUAGE sql AS 'VALUES (1, 1), (2, n)';
--> CREATE FUNCTION
SELECT * FROM pairs(1.26) ORDER BY a;
--> SELECT 2 (a 23, d 1700)
--> ["1","1.0"]
--> ["2","1.3"]
SELECT count(*) FROM pairs(-1);
--> ERROR 23514: value for domain tenths violates check constraint "tenths_check"
CREATE PROCEDURE negate(INOUT d tenths) LANGUAGE sql AS 'SELECT (-d)::tenths';
--> CREATE PROCEDURE
CALL negate(1);
--> ERROR 23514: value for domain tenths violates check constraint "tenths_check"
CREATE FUNCTION open_pair(n numeric) RETURNS record LANGUAGE sql AS 'SELECT 1, n';
--> CREATE FUNCTION
SELECT * FROM open_pair(1.26) x (a int, d tenths);
--> SELECT 1 (a 23, d 1700)
--> ["1","1.3"]
SELECT * FROM open_pair(-1) x (a int, d tenths);
--> ERROR 23514: value for domain tenths violates check constraint "tenths_check"
SELECT * FROM json_to_record('{"d": 1.26, "i": 3}') x (d tenths, i interval);
--> SELECT 1 (d 1700, i 1186)
--> ["1.3","00:00:03"]
SELECT * FROM json_to_recordset('[{"d": -1}]') x (d tenths);
--> ERROR 23514: value for domain tenths violates check constraint "tenths_check"
CREATE DOMAIN present AS int NOT NULL;
--> CREATE DOMAIN
SELECT * FROM (VALUES (1), (2)) v (n) LEFT JOIN json_to_recordset('[{"p": 1}]') x (p present) ON p = n ORDER BY n;
--> SELECT 2 (n 23, p 23)
--> ["1","1"]
--> ["2",null]
SELECT * FROM json_to_record(NULL) x (p present);
--> SELECT 1 (p 23)
--> [null]
