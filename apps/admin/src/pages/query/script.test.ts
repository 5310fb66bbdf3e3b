import { expect, test } from 'vitest';
import { statementsOf } from './script.ts';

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
