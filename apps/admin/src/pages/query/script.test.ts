import { expect, test } from 'vitest';
import { placeholdersOf, statementsOf } from './script.ts';

test('a script is split only at the semicolons between its statements', () => {
  const texts = [
    `SELECT 'a;''b', ";"`,
    String.raw`SELECT E'\';', $x$;$$;$x$, $1`,
    'SELECT /* /* ; */ ; */ 1 -- ;\n',
  ];
  const script = `${texts.join('; ;\n')}; -- the end`;
  expect(statementsOf(script)).toEqual(
    texts.map((text) => ({ text, offset: script.indexOf(text) })),
  );
});

test('the parameters of functions and prepared statements are not those of the script', () => {
  const script = `CREATE FUNCTION f(int) RETURNS int LANGUAGE sql AS $$ SELECT $1 $$;
    CREATE FUNCTION g(int) RETURNS int BEGIN ATOMIC SELECT CASE WHEN true THEN 1 END; SELECT $1; END;
    PREPARE p AS SELECT $1; SELECT /* $3 */ "$4", $2`;
  expect(statementsOf(script)).toHaveLength(4);
  expect(placeholdersOf(script)).toEqual(['$2']);
});
