-- What record variables, chained transactions and SET FROM CURRENT carry over.
create domain tenths as numeric(3,1) check (value > 0);
--> CREATE DOMAIN
create table amounts (n numeric(5,2), d tenths);
--> CREATE TABLE
insert into amounts values (1, 1);
--> INSERT 0 1
create function changed(x numeric) returns text language plpgsql as $$declare r record; begin select * into r from amounts; r.n := x; r.d := x; return r; end$$;
--> CREATE FUNCTION
select changed(1.255);
--> SELECT 1 (changed 25)
--> ["(1.26,1.3)"]
select changed(-1);
--> ERROR 23514: value for domain tenths violates check constraint "tenths_check"
create function copied(x numeric) returns text language plpgsql as $$declare r record; c record; begin select * into r from amounts; c := r; c.n := x; c.d := x; return c; end$$;
--> CREATE FUNCTION
select copied(1.255);
--> SELECT 1 (copied 25)
--> ["(1.26,1.3)"]
do $$begin set transaction read only; commit and chain; delete from amounts; end$$;
--> ERROR 25006
select count(*) from amounts;
--> SELECT 1 (count 20)
--> ["1"]
begin;
--> BEGIN
set local timezone = 'Asia/Tokyo';
--> SET
set timezone from current;
--> SET
commit;
--> COMMIT
show timezone;
--> SHOW (TimeZone 25)
--> ["Asia/Tokyo"]
reset timezone;
--> RESET
