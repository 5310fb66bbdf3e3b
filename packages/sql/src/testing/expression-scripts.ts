import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { isThemisError } from '@themisdb/base';
import { withResults } from '@themisdb/testing/stored-results';
import { loadSqlParser, sqlstateOf, types } from '../index.ts';
import { Evaluator, testContext } from './evaluate.ts';

const folder = join(import.meta.dirname, '../testdata');
export const scripts: readonly { name: string; path: string; text: string }[] = readdirSync(
  folder,
).map((name) => {
  const path = join(folder, name);
  return { name, path, text: readFileSync(path, 'utf8') };
});

/** Returns the script with a result for each expression. A line `-- zone NAME` sets the time zone. */
export async function runScript(
  script: string,
  evaluate: (expression: string, zone: string) => string | Promise<string>,
): Promise<string> {
  let text = '';
  for (const part of script.split(/^(?=-- zone )/m)) {
    const zone = /^-- zone (.*)/.exec(part)?.[1] ?? 'UTC';
    text += await withResults(part, '', async (line) => {
      const results: string[] = [];
      for (const expression of line.split(' ; ')) results.push(await evaluate(expression, zone));
      return results;
    });
  }
  return text;
}

const parser = await loadSqlParser();

export function evaluateHere(expression: string, zone: string): string {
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
