// The writes to a partitioned table. See `ModifyOptions.partitions`.

import { attribute, type Value } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import { shownNameOf, type CollectionInfo } from '@themisdb/catalog';
import type { ModifyOptions } from '@themisdb/planner';
import type { Execution } from '../operator.ts';
import { mustTarget } from './write-target.ts';

export interface Routing {
  /** See `InsertOptions.root`. */
  readonly root?: CollectionInfo;
  readonly collection: CollectionInfo;
  readonly options: ModifyOptions;
}

/** Returns the same write for one partition.  */
export function inPartition<Deps extends Routing>(deps: Deps, name: string): Deps {
  const collection = deps.options.partitions!.find((each) => each.name === name)!;
  return {
    ...deps,
    collection,
    root: deps.collection.use?.collection ?? deps.collection,
    options: { ...deps.options, partitions: undefined },
  };
}

/** Returns the same write for the partition that has a row. AQL names the row by a document, a key or a URN. */
export async function inPartitionOf<Deps extends Routing>(
  row: Value,
  clause: string,
  deps: Deps,
  run: Execution,
): Promise<Deps> {
  const { collection, options } = deps;
  const id = attribute(row, '_id');
  const named = options.partitions!.find(
    ({ name }) => typeof id === 'string' && id.startsWith(`${name}/`),
  );
  if (named !== undefined) return inPartition(deps, named.name);
  const holders: string[] = [];
  for (const partition of options.partitions!) {
    const { uuid } = mustTarget(row, partition, clause);
    if ((await run.transaction.at(undefined).reader(partition).get(uuid)) !== undefined)
      holders.push(partition.name);
    if (run.checkpoint()) await run.pause();
  }
  if (holders.length === 1) return inPartition(deps, holders[0]!);
  const key = JSON.stringify(mustTarget(row, collection, clause).key?.slice(0, 100));
  if (holders.length > 1)
    throw themisError('INVALID_KEY', {
      message: `the partitions ${holders[0]} and ${holders[1]} both have the key ${key}; give ${clause} the whole row, with its _id`,
      details: { collection: collection.name },
    });
  throw themisError('ENTITY_NOT_FOUND', {
    message: `no partition of ${shownNameOf(collection)} has an entity with the key ${key}`,
    details: { collection: collection.name },
  });
}
