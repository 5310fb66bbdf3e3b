// The ways to restore a backup, each compared with the model as it was at the target time.

import { restoreBackup, restoreIntoRunning, type Part } from '@themisdb/backup/testing';
import type { SimEnv } from '@themisdb/testing';
import { makeDatabase } from '../../embedded/embedded-database.ts';
import { openTestDatabase, type TestDatabaseOptions } from '../test-database.ts';
import { emptyModel, type Model } from './model.ts';
import { mustBeOneOf, observe } from './observe.ts';

/** The model as of a version of the database. */
export interface PastState {
  readonly version: string;
  readonly model: Model;
}

export interface Recovery {
  readonly parts: readonly Part[];
  readonly target: PastState;
  readonly options: TestDatabaseOptions;
  readonly log: (text: string) => void;
}

/** Recovers to a point in time in a random way: into a folder, or all, a namespace or a collection into a running database. */
export async function checkRecovery(
  env: SimEnv,
  { parts, target, options, log }: Recovery,
): Promise<void> {
  const { version: upTo, model } = target;
  const names = [...model.tables.keys(), ...model.sqlTables.keys()];
  const way = env.prng.pick([
    'folder',
    'all',
    ...(names.length > 0 ? ['namespace', env.prng.pick(names)] : []),
  ]);
  const collection = names.includes(way) ? way : undefined;
  log(`recover ${way} to ${upTo} from ${parts.length} parts`);
  const test = await (way === 'folder'
    ? restoreBackup(env, parts, { ...options, upTo })
    : openTestDatabase(env, options));
  if (way !== 'folder')
    await restoreIntoRunning(test, parts, {
      upTo,
      ...(way !== 'all' && { namespace: 'default', collection, as: 'copy' }),
    });
  const found = await observe({
    ...test,
    database: makeDatabase(test.open, way === 'namespace' ? 'copy' : 'default'),
  });
  mustBeOneOf(found, [collection === undefined ? model : onlyCopyOf(model, collection)]);
  await test.open.close();
}

/** A single collection keeps only the foreign keys that refer to itself. */
function onlyCopyOf({ tables, sqlTables }: Model, name: string): Model {
  const table = tables.get(name);
  if (table === undefined)
    return { ...emptyModel(), sqlTables: new Map([['copy', sqlTables.get(name)!]]) };
  const foreignKeys = table.foreignKeys
    .filter(({ references }) => references.collection === name)
    .map((key) => ({ ...key, references: { ...key.references, collection: 'copy' } }));
  return { ...emptyModel(), tables: new Map([['copy', { ...table, foreignKeys }]]) };
}
