-- Functions, triggers, domains and composite types.
CREATE SCHEMA code;
CREATE FUNCTION code.is_even(n int) RETURNS boolean IMMUTABLE STRICT PARALLEL SAFE LANGUAGE sql AS 'SELECT n % 2 = 0';
CREATE DOMAIN code.even AS int NOT NULL DEFAULT 2 CHECK (code.is_even(VALUE));
CREATE DOMAIN code.zip AS varchar(5) CHECK (VALUE <> '');
CREATE TYPE code.address AS (city text, zip code.zip);
CREATE TABLE code.homes (id int PRIMARY KEY, rooms code.even, at code.address, edits int);
CREATE FUNCTION code.edit() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
  NEW.edits := coalesce(NEW.edits, 0) + TG_ARGV[0]::int;
  RETURN NEW;
END $$;
CREATE TRIGGER edit BEFORE INSERT OR UPDATE OF rooms ON code.homes FOR EACH ROW WHEN (NEW.id > 0) EXECUTE FUNCTION code.edit(1);
CREATE TRIGGER idle AFTER DELETE ON code.homes REFERENCING OLD TABLE AS gone EXECUTE FUNCTION code.edit();
ALTER TABLE code.homes DISABLE TRIGGER idle;
CREATE FUNCTION code.homes_in(city text DEFAULT 'Oslo') RETURNS SETOF code.homes STABLE SECURITY DEFINER ROWS 5
  SET search_path = code, pg_temp LANGUAGE sql AS 'SELECT * FROM homes WHERE (at).city = $1';
CREATE VIEW code.a_few AS SELECT h.id FROM code.homes_in() h;
CREATE PROCEDURE code.reset(INOUT n int, VARIADIC ids int[]) LANGUAGE plpgsql AS 'BEGIN n := 0; END';
CREATE FUNCTION code.times(numeric, numeric) RETURNS numeric STRICT LANGUAGE sql AS 'SELECT $1 * $2';
CREATE AGGREGATE code.product(numeric) (SFUNC = code.times, STYPE = numeric, INITCOND = '1');
COMMENT ON FUNCTION code.edit IS 'counts';
COMMENT ON TRIGGER edit ON code.homes IS 'of rooms';
COMMENT ON DOMAIN code.even IS 'pairs';
INSERT INTO code.homes (id, at) VALUES (1, ('New York', '10001'));
