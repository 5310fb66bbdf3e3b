// The writes to a partitioned table. See `ModifyOptions.partitions`.

import { objectFrom, type Value, type ValueObject } from '@themisdb/base';
import { sqlNameOf } from '@themisdb/models';
import { sqlError } from '@themisdb/sql';
import type { CollectionInfo } from '@themisdb/storage';
import { partitionAttribute, type ModifyOptions } from '../plan/node.ts';

interface Routing {
  readonly collection: CollectionInfo;
  readonly options: ModifyOptions;
}

/** Returns the same write for one partition. @throws 23514 if there is none. */
export function inPartition<Deps extends Routing>(deps: Deps, name: Value | undefined): Deps {
  const collection = deps.options.partitions!.find((each) => each.name === name);
  if (collection !== undefined)
    return { ...deps, collection, options: { ...deps.options, partitions: undefined } };
  throw sqlError(
    '23514',
    `no partition of relation "${sqlNameOf(deps.collection)}" found for row`,
    { hint: 'Create a partition for its key, or a DEFAULT partition.' },
  );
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
