-- DateStyle decides how an ambiguous date is read.
CREATE TABLE texts (t text);
--> CREATE TABLE
INSERT INTO texts VALUES ('01/02/03'), ('2001-02-03'), ('01-Feb-03'), ('Feb 1 03'), ('1 Feb 2003'), ('Feb 1 2003'), ('010203'), ('01.02.03 04:05');
--> INSERT 0 8
SET datestyle = 'ISO, DMY';
--> SET
SELECT t, t::timestamp FROM texts;
--> SELECT 8 (t 25, t 1114)
--> ["01-Feb-03","2003-02-01 00:00:00"]
--> ["01.02.03 04:05","2003-02-01 04:05:00"]
--> ["01/02/03","2003-02-01 00:00:00"]
--> ["010203","2001-02-03 00:00:00"]
--> ["1 Feb 2003","2003-02-01 00:00:00"]
--> ["2001-02-03","2001-02-03 00:00:00"]
--> ["Feb 1 03","2003-02-01 00:00:00"]
--> ["Feb 1 2003","2003-02-01 00:00:00"]
SELECT '01/02/03'::date, '{13/02/2003}'::date[], $1::timestamptz \bind ["01/02/03"];
--> SELECT 1 (date 1082, date 1182, timestamptz 1184)
--> ["2003-02-01","{2003-02-13}","2003-02-01 00:00:00+00"]
CREATE TABLE days (day date DEFAULT '01/02/03' CHECK (day < '02/02/03'), n int) PARTITION BY RANGE (day);
--> CREATE TABLE
CREATE TABLE days_1 PARTITION OF days FOR VALUES FROM ('01/02/03') TO ('01/03/03');
--> CREATE TABLE
CREATE VIEW fixed AS SELECT '01/02/03'::date AS day;
--> CREATE VIEW
SET datestyle = ISO;
--> SET
SHOW datestyle;
--> SHOW (DateStyle 25)
--> ["ISO, DMY"]
SET datestyle = YMD;
--> SET
SELECT t, t::timestamp FROM texts;
--> SELECT 8 (t 25, t 1114)
--> ["01-Feb-03","2001-02-03 00:00:00"]
--> ["01.02.03 04:05","2001-02-03 04:05:00"]
--> ["01/02/03","2001-02-03 00:00:00"]
--> ["010203","2001-02-03 00:00:00"]
--> ["1 Feb 2003","2003-02-01 00:00:00"]
--> ["2001-02-03","2001-02-03 00:00:00"]
--> ["Feb 1 03","2001-02-03 00:00:00"]
--> ["Feb 1 2003","2003-02-01 00:00:00"]
SELECT '01/02/03'::date, '{13/02/20}'::date[], $1::timestamptz \bind ["01/02/03"];
--> SELECT 1 (date 1082, date 1182, timestamptz 1184)
--> ["2001-02-03","{2013-02-20}","2001-02-03 00:00:00+00"]
SELECT '01/02/2003'::date;
--> ERROR 22008
INSERT INTO days (n) VALUES (1) RETURNING day, (SELECT day FROM fixed);
--> INSERT 0 1 (day 1082, day 1082)
--> ["2003-02-01","2003-02-01"]
SET datestyle = 'DMY, MDY';
--> ERROR 22023
SET datestyle = 'nonsense';
--> ERROR 22023
SET datestyle = European, iso;
--> SET
SHOW datestyle;
--> SHOW (DateStyle 25)
--> ["ISO, DMY"]
RESET datestyle;
--> RESET
SELECT '01/02/03'::date, '{02/13/2003}'::date[], $1::timestamptz \bind ["01/02/03"];
--> SELECT 1 (date 1082, date 1182, timestamptz 1184)
--> ["2003-01-02","{2003-02-13}","2003-01-02 00:00:00+00"]
SET client_encoding = 'utf_8';
--> SET
SELECT current_setting('client_encoding'), pg_char_to_encoding('UTF_8'), convert_from('a', 'utf_8');
--> SELECT 1 (current_setting 25, pg_char_to_encoding 23, convert_from 25)
--> ["UTF8","6","a"]
