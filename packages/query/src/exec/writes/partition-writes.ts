// The writes to a partitioned table. See `ModifyOptions.partitions`.

import { attribute, objectFrom, type Value, type ValueObject } from '@themisdb/base';
import { noPartitionFor } from '@themisdb/models';
import { themisError } from '@themisdb/protocol';
import type { CollectionInfo } from '@themisdb/catalog';
import { partitionAttribute, type ModifyOptions } from '@themisdb/planner';
import type { Run } from '../operator.ts';
import { mustTarget } from './write-target.ts';

interface Routing {
  readonly collection: CollectionInfo;
  readonly options: ModifyOptions;
}

/** Returns the same write for one partition. @throws 23514 if there is none. */
export function inPartition<Deps extends Routing>(deps: Deps, name: Value | undefined): Deps {
  const collection = deps.options.partitions!.find((each) => each.name === name);
  if (collection !== undefined)
    return { ...deps, collection, options: { ...deps.options, partitions: undefined } };
  throw noPartitionFor(deps.collection);
}

/** Returns the same write for the partition that has a row. AQL names the row by a document, a key or a URN. */
export async function inPartitionOf<Deps extends Routing>(
  row: Value,
  clause: string,
  deps: Deps,
  run: Run,
): Promise<Deps> {
  const { collection, options } = deps;
  const id = attribute(row, '_id');
  const named = options.partitions!.find(
    ({ name }) => typeof id === 'string' && id.startsWith(`${name}/`),
  );
  if (named !== undefined) return inPartition(deps, named.name);
  for (const partition of options.partitions!) {
    if (
      (await run.transaction.get(partition, mustTarget(row, partition, clause).uuid)) !== undefined
    )
      return inPartition(deps, partition.name);
    if (run.checkpoint()) await run.pause();
  }
  throw themisError('ENTITY_NOT_FOUND', {
    message: `no partition of ${collection.name} has an entity with the key ${JSON.stringify(mustTarget(row, collection, clause).key?.slice(0, 100))}`,
    details: { collection: collection.name },
  });
}

/** Separates a document from the name of its partition. */
export function destinationOf(
  routed: Value,
): readonly [name: Value | undefined, document: ValueObject] {
  const {
    [partitionAttribute]: name,
    _key,
    _id,
    _rev,
    ...document
  } = (routed ?? {}) as ValueObject;
  return [name, objectFrom(document)];
}
