import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import process from 'node:process';
import { isThemisError, objectFrom, type ValueObject } from '@themisdb/base';
import { stringifyJson } from '@themisdb/protocol';
import {
  describeMismatch,
  parseScript,
  rewriteScript,
  runScript,
  type ScriptCommand,
} from '@themisdb/testing';
import { expect } from 'vitest';
import type { QueryOptions } from '../contract/query-engine.ts';
import { TestDatabase } from './test-database.ts';

/**
 * Scripts under testdata, each on a fresh database. Commands:
 *
 * - `load NAME [edges | series]`: creates a collection from the documents or points below it, one per line.
 * - `graph NAME edges=(a,b) vertices=(c,d)`: a named graph.
 * - `index COLLECTION fields=(a,b) type=geo unique sparse stored=(c) name=n`; for a vector index
 *   `dimension=2 metric=l2`.
 * - `query [unordered] [stats=(name,…)]`: prints the results, one per line, then warnings and statistics.
 *   The text may begin with the lines `params {…}` and `options {…}`. A read-only query is run again with
 *   all optimizer rules disabled and with batches of one row, and must give the same results.
 * - `explain`: the plan.
 *
 * UPDATE_SCRIPTS=1 rewrites the expected output; review the diff before committing it.
 */
const folder = new URL('../../testdata/', import.meta.url);
export const scriptFiles: readonly string[] = ['query', 'explain'].flatMap((kind) =>
  readdirSync(new URL(`${kind}/`, folder))
    .filter((name) => name.endsWith('.txt'))
    .map((name) => `${kind}/${name}`),
);

/** Runs a script. With `onlyResults`, it ignores plans and statistics, which depend on the thresholds. */
export async function checkScript(
  file: string,
  shards: number,
  { onlyResults = false }: { onlyResults?: boolean } = {},
): Promise<void> {
  const url = new URL(file, folder);
  const text = readFileSync(url, 'utf8');
  const isPlain =
    shards === 1 && !onlyResults && TestDatabase.limits.spillThresholdBytes === undefined;
  const outputs = new Map<number, string>();
  await TestDatabase.with(
    async (database) => {
      for (const command of parseScript(text, file))
        outputs.set(command.line, await runCommand(command, database));
    },
    {},
    shards,
  );
  const replay = ({ line }: ScriptCommand): string => outputs.get(line)!;
  if (process.env['UPDATE_SCRIPTS'] === '1' && isPlain)
    return writeFileSync(url, rewriteScript(text, file, replay));
  const compared = (output: string): string =>
    withoutVersions(
      onlyResults
        ? output.replaceAll(/^(scanned\w+|filtered|documentLookups): .*/gm, '$1')
        : output,
    );
  const commands = parseScript(compared(text), file).filter(
    ({ name }) => !onlyResults || name !== 'explain',
  );
  const differences = runScript(commands, (command) => compared(replay(command)));
  expect(differences.map(describeMismatch).join('\n\n')).toBe('');
}

/** Removes revisions, because commits get different timestamps with several shards or after a spill. */
function withoutVersions(text: string): string {
  return text.replaceAll(/\b0[0-9a-f]{15}\b/g, 'version');
}

async function runCommand(command: ScriptCommand, database: TestDatabase): Promise<string> {
  switch (command.name) {
    case 'load':
      return load(command, database);
    case 'graph':
      return graph(command, database);
    case 'index':
      return index(command, database);
    case 'query':
      return query(command, database);
    case 'explain': {
      const { text, params } = parts(command);
      return database.plan(text, params);
    }
    default:
      throw new Error(`${command.file}:${command.line}: no such command`);
  }
}

async function load({ args, input }: ScriptCommand, database: TestDatabase): Promise<string> {
  const documents =
    input === '' ? [] : input.split('\n').map((line) => JSON.parse(line) as unknown);
  const has = (word: string): boolean => args.some(({ key }) => key === word);
  const kind = has('edges') ? 'edge' : has('series') ? 'timeseries' : 'document';
  await database.load(args[0]!.key, documents, [], kind);
  return `${documents.length} documents`;
}

async function graph({ args }: ScriptCommand, database: TestDatabase): Promise<string> {
  const values = (key: string): readonly string[] => args.find((arg) => arg.key === key)!.values;
  const ends = { from: values('vertices'), to: values('vertices') };
  const edgeDefinitions = values('edges').map((collection) => ({ collection, ...ends }));
  await database.store.createGraph('default', { name: args[0]!.key, edgeDefinitions });
  return 'created';
}

async function index({ args }: ScriptCommand, database: TestDatabase): Promise<string> {
  const values = (key: string): readonly string[] | undefined =>
    args.find((arg) => arg.key === key)?.values;
  const has = (key: string): boolean => values(key) !== undefined;
  const made = await database.store.createIndex(database.collection(args[0]!.key), {
    type: values('type')?.[0] ?? 'persistent',
    fields: values('fields')!,
    unique: has('unique'),
    sparse: has('sparse'),
    storedValues: values('stored'),
    deduplicate: !has('keepdoubles'),
    name: values('name')?.[0],
    ...(has('dimension') && { sparse: undefined, params: vectorParams(values) }),
  });
  return made.state;
}

function vectorParams(values: (key: string) => readonly string[] | undefined): ValueObject {
  const metric = values('metric')?.[0] ?? 'cosine';
  return objectFrom({ dimension: Number(values('dimension')![0]), metric });
}

interface QueryParts {
  readonly text: string;
  readonly params: Record<string, unknown>;
  readonly options: QueryOptions;
}

function parts({ input }: ScriptCommand): QueryParts {
  const lines = input.split('\n');
  let params = {};
  let options = {};
  for (;;) {
    const head = /^(params|options) (.*)$/.exec(lines[0]!);
    if (head === null) return { text: lines.join('\n'), params, options };
    const value = JSON.parse(head[2]!) as object;
    if (head[1] === 'params') params = value;
    else options = value;
    lines.shift();
  }
}

async function query(command: ScriptCommand, database: TestDatabase): Promise<string> {
  const { text, params, options } = parts(command);
  const unordered = command.args.some((arg) => arg.key === 'unordered');
  const wanted = command.args.find((arg) => arg.key === 'stats')?.values ?? [];
  const once = async (more: QueryOptions): Promise<Outcome> => {
    const outcome = await outcomeOf(database, text, params, { ...options, ...more });
    return unordered ? { ...outcome, rows: [...outcome.rows].sort() } : outcome;
  };
  const outcome = await once({});
  if (!outcome.modifies) {
    const off = await once({ optimizer: { rules: ['-all'] } });
    expect(off.rows, `${command.file}:${command.line} without rules`).toEqual(outcome.rows);
    const small = await once({ batchSize: 1 });
    expect(small.rows, `${command.file}:${command.line} in small batches`).toEqual(outcome.rows);
  }
  const stats = wanted.map((name) => `${name}: ${String(outcome.numbers[name])}`);
  return [...outcome.rows, ...outcome.warnings, ...stats].join('\n') || 'nothing';
}

interface Outcome {
  readonly rows: readonly string[];
  readonly warnings: readonly string[];
  readonly numbers: Readonly<Record<string, unknown>>;
  readonly modifies: boolean;
}

async function outcomeOf(
  database: TestDatabase,
  text: string,
  params: Record<string, unknown>,
  options: QueryOptions,
): Promise<Outcome> {
  try {
    const run = await database.start(text, params, options);
    const rows = (await run.all()).map((value) => stringifyJson(value));
    const warnings = run.warnings.map(({ code, message }) => `warning ${code}: ${message}`);
    const numbers = { ...run.stats, fullCount: run.fullCount };
    return { rows, warnings, numbers, modifies: run.modifies };
  } catch (error) {
    if (!isThemisError(error)) throw error;
    const { code, position, message } = error;
    const where = position === undefined ? '' : ` ${position.line}:${position.column}`;
    return { rows: [`${code}${where} ${message}`], warnings: [], numbers: {}, modifies: true };
  }
}
