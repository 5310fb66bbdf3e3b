import { readFileSync } from 'node:fs';
import { isThemisError, silentLog } from '@themisdb/base';
import { KeyChanges, makeDatabase, type Database } from '@themisdb/database';
import { RootKeys } from '@themisdb/pki';
import { stringifyJson, type EncryptionBody } from '@themisdb/protocol';
import { parseScript, type ScriptCommand } from '@themisdb/testing';
import { expect, test } from 'vitest';
import { embedded, open, openData } from './open.ts';

/**
 * The scripts of the query engine, on plain and on encrypted copies of their collections: encryption must not change
 * the answer of any query.
 */
const folder = new URL('../../../query/testdata/query/', import.meta.url);
const files = 'basics collect indexes manual modify paths patterns subqueries traversal'.split(' ');
const keys = RootKeys.parse(Buffer.alloc(32, 7).toString('base64')) as RootKeys;

test.each(files)('%s gives the same where everything is encrypted', async (file) => {
  const name = `${file}.txt`;
  const commands = parseScript(readFileSync(new URL(name, folder), 'utf8'), name);
  const plain = await open('unused', { engine: 'memory', log: silentLog });
  const opened = embedded(
    await openData('unused', { engine: 'memory', log: silentLog, rootKeys: () => keys }),
  );
  const encrypted = makeDatabase(opened, 'default');
  // Nothing is written anew, so old and new keys stay mixed.
  const changes = new KeyChanges(opened, () => false);
  for (const [n, command] of commands.entries()) {
    if (n % 10 === 9 && changes.collections().length > 0) await changes.rotate('default');
    const searches =
      file === 'indexes' ? (['equality', 'range'] as const) : (['equality'] as const);
    const encryption = { fields: { '*': searches } };
    const [wanted, found] = [await run(command, plain), await run(command, encrypted, encryption)];
    if (command.name === 'query') expect(found, `${name}:${command.line}`).toEqual(wanted);
  }
  changes.close();
  await plain.close();
  await encrypted.close();
});

test('what was decrypted is not kept in the cache of results', async () => {
  const data = await openData('unused', { engine: 'memory', log: silentLog, rootKeys: () => keys });
  const database = makeDatabase(embedded(data), 'default');
  const encryption = { fields: { pin: ['equality'] as const } };
  for (const spec of [{ name: 'plain' }, { name: 'secret', encryption }])
    await (await database.createCollection(spec)).insertMany([{ _key: 'k', pin: 1234 }]);
  const uses: unknown[] = [];
  for (const id of ['plain/k', 'plain/k', 'secret/k', 'secret/k']) {
    const run = await database.query('RETURN DOCUMENT(@id).pin', { id }, { cache: true }).run();
    expect(await run.all()).toEqual([1234]);
    uses.push(run.stats.resultCache);
  }
  expect(uses).toEqual(['miss', 'hit', 'bypass', 'bypass']);
  await database.close();
});

async function run(
  { name, args, input }: ScriptCommand,
  database: Database,
  encryption?: EncryptionBody,
): Promise<readonly string[]> {
  const values = (key: string): readonly string[] =>
    args.find((arg) => arg.key === key)?.values ?? [];
  const has = (key: string): boolean => args.some((arg) => arg.key === key);
  const first = args[0]?.key ?? '';
  if (name === 'load') {
    const type = has('edges') ? 'edge' : 'document';
    const made = await database.createCollection({ name: first, type, encryption });
    const lines = input === '' ? [] : input.split('\n');
    await made.insertMany(lines.map((line) => JSON.parse(line) as object));
  } else if (name === 'graph') {
    const ends = { from: values('vertices'), to: values('vertices') };
    const edgeDefinitions = values('edges').map((collection) => ({ collection, ...ends }));
    await database.createGraph({ name: first, edgeDefinitions });
  } else if (name === 'index') {
    const spec = { type: 'persistent', fields: values('fields'), unique: has('unique') };
    const made = database.collection(first).createIndex({ ...spec, sparse: has('sparse') });
    // An index can have an encrypted attribute only as a whole.
    await made.catch((error: unknown) => {
      if (!isThemisError(error) || error.code !== 'INVALID_INDEX') throw error;
    });
  } else if (name === 'query') return rowsOf(input, database);
  return [];
}

async function rowsOf(input: string, database: Database): Promise<readonly string[]> {
  const head = /^(?:(?:params|options) .*\n)*/.exec(input)![0];
  const given = (kind: string): Record<string, unknown> =>
    JSON.parse(new RegExp(`^${kind} (.*)$`, 'm').exec(head)?.[1] ?? '{}') as Record<
      string,
      unknown
    >;
  try {
    const run = database.query(input.slice(head.length), given('params'), given('options'));
    const rows = (await run.all()).map((row) => withoutVersions(stringifyJson(row)));
    // Without SORT the order is that of an index, which is another one for encrypted attributes.
    return /\bSORT\b/.test(input) ? rows : rows.toSorted();
  } catch (error) {
    if (!isThemisError(error)) throw error;
    return [error.code];
  }
}

function withoutVersions(text: string): string {
  return text.replaceAll(/"_rev":"[0-9a-f]{16}"/g, '"_rev":""');
}
