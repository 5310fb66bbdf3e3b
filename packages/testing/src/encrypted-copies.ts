import { readFileSync } from 'node:fs';
import { isThemisError } from '@themisdb/base';
import { stringifyJson, type EncryptionBody } from '@themisdb/protocol';
import { parseScript, type ScriptCommand } from './datadriven.ts';
import { expect } from 'vitest';

type Given = Record<string, unknown>;

/** An empty namespace in which a script runs. */
export interface ScriptTarget {
  load(
    spec: { name: string; type?: 'edge' | 'document'; encryption?: EncryptionBody | undefined },
    rows: object[],
  ): Promise<unknown>;
  createGraph(spec: {
    name: string;
    edgeDefinitions: { collection: string; from: readonly string[]; to: readonly string[] }[];
  }): Promise<unknown>;
  createIndex(
    collection: string,
    spec: { fields: readonly string[]; type: string; sparse: boolean },
  ): Promise<unknown>;
  query(text: string, params: Given, options: Given): Promise<readonly unknown[]>;
}

const folder = new URL('../../query/testdata/query/', import.meta.url);
export const scriptFiles: readonly string[] =
  'basics collect indexes manual modify paths patterns subqueries traversal'.split(' ');

/**
 * Runs a test script of the query engine twice, on plain and on encrypted copies of its collections, and
 * checks that every query returns the same result.
 */
export async function expectSameResults(
  file: string,
  plain: ScriptTarget,
  encrypted: ScriptTarget,
  rotate: () => Promise<unknown>,
): Promise<void> {
  const name = `${file}.txt`;
  const commands = parseScript(readFileSync(new URL(name, folder), 'utf8'), name);
  const searches = file === 'indexes' ? (['equality', 'range'] as const) : (['equality'] as const);
  const encryption = { fields: { '*': searches } };
  for (const [n, command] of commands.entries()) {
    if (n % 10 === 9) await rotate();
    const [wanted, found] = [await run(command, plain), await run(command, encrypted, encryption)];
    if (command.name === 'query') expect(found, `${name}:${command.line}`).toEqual(wanted);
  }
}

async function run(
  { name, args, input }: ScriptCommand,
  database: ScriptTarget,
  encryption?: EncryptionBody,
): Promise<readonly string[]> {
  const values = (key: string): readonly string[] =>
    args.find((arg) => arg.key === key)?.values ?? [];
  const has = (key: string): boolean => args.some((arg) => arg.key === key);
  const first = args[0]?.key ?? '';
  if (name === 'load') {
    const type = has('edges') ? 'edge' : 'document';
    const lines = input === '' ? [] : input.split('\n');
    await database.load(
      { name: first, type, encryption },
      lines.map((line) => JSON.parse(line) as object),
    );
  } else if (name === 'graph') {
    const ends = { from: values('vertices'), to: values('vertices') };
    const edgeDefinitions = values('edges').map((collection) => ({ collection, ...ends }));
    await database.createGraph({ name: first, edgeDefinitions });
  } else if (name === 'index') {
    const spec = { type: 'persistent', fields: values('fields'), unique: has('unique') };
    const made = database.createIndex(first, { ...spec, sparse: has('sparse') });
    // An index cannot cover a part of an encrypted attribute, so such indexes are skipped.
    await made.catch((error: unknown) => {
      if (!isThemisError(error) || error.code !== 'INVALID_INDEX') throw error;
    });
  } else if (name === 'query') return rowsOf(input, database);
  return [];
}

async function rowsOf(input: string, database: ScriptTarget): Promise<readonly string[]> {
  const head = /^(?:(?:params|options) .*\n)*/.exec(input)![0];
  const given = (kind: string): Record<string, unknown> =>
    JSON.parse(new RegExp(`^${kind} (.*)$`, 'm').exec(head)?.[1] ?? '{}') as Record<
      string,
      unknown
    >;
  try {
    const all = await database.query(input.slice(head.length), given('params'), given('options'));
    const rows = all.map((row) => withoutVersions(stringifyJson(row as object)));
    // Without SORT, rows come in index order, which differs for encrypted attributes.
    return /\bSORT\b/.test(input) ? rows : rows.toSorted();
  } catch (error) {
    if (!isThemisError(error)) throw error;
    return [error.code];
  }
}

function withoutVersions(text: string): string {
  return text.replaceAll(/"_rev":"[0-9a-f]{16}"/g, '"_rev":""');
}
