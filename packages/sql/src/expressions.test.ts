// The scripts in testdata/ carry PostgreSQL's results. After changing one, store its results with
// `npm run test:system -- sql/src/expressions --update`.
import { isThemisError } from '@themisdb/base';
import { expect, test } from 'vitest';
import { loadSqlParser, sqlstateOf, types } from './index.ts';
import { Evaluator, testContext } from './testing/evaluate.ts';
import { runScript, scripts } from './testing/expression-scripts.ts';

const parser = await loadSqlParser();

function evaluate(expression: string, zone: string): string {
  const context = testContext(zone);
  try {
    const { type, values } = new Evaluator(context).select(
      parser.parse(`select ${expression}`)[0]!.tree,
    );
    const texts = values.map((value) => (value === null ? null : type.output(value, context)));
    return `${(type === types.unknown ? types.text : type).oid} ${JSON.stringify(texts)}`;
  } catch (error) {
    if (!isThemisError(error)) throw error;
    return `error ${sqlstateOf(error)}`;
  }
}

test.each(scripts)('the expressions of $name have the results of PostgreSQL', async ({ text }) => {
  expect(await runScript(text, evaluate)).toBe(text);
});
