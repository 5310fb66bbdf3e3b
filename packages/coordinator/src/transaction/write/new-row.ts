import { tokenOf, uuidOfKey } from '@themisdb/sharding';
import { type ValueObject, objectFrom } from '@themisdb/base';
import type { Uuid } from '@themisdb/protocol';
import type { CollectionInfo } from '@themisdb/catalog';
import type { TransactionState } from '../state.ts';
import {
  runsCode,
  type CollectionRules,
  type SequenceWaiter,
  type Transaction,
} from '@themisdb/storage';
import { type KeyChoice, keyOfNew, toStored } from '@themisdb/storage/commit';

/**
 * The maximum number of random keys to try when looking for one that falls on a given shard. The shard may
 * own very little of the hash ring.
 */
const drawsMax = 10_000;

/**
 * Generates a random key. The first key of a transaction is regenerated until it falls on the same shard
 * as the idempotency record, so that the insert can commit in one phase. That shard is itself random, so
 * the keys remain evenly distributed.
 */
function generateKey(state: TransactionState, collection: CollectionInfo): string {
  const { deps, preferredToken } = state;
  const { view } = state.reads;
  let key = deps.keyMaker.next();
  if (
    preferredToken === undefined ||
    (collection.shardKey ?? collection.colocatedIn ?? collection.home) !== undefined
  )
    return key;
  state.preferredToken = undefined;
  const shard = view.shardOf(preferredToken);
  for (let draws = 1; draws < drawsMax && view.shardOf(tokenOf(collection, key)) !== shard; draws++)
    key = deps.keyMaker.next();
  return key;
}

/** How long a writer outside SQL waits for a transaction that alters a sequence. */
const sequenceLockMsMax = 10_000;

/** Adds the defaults that a new row takes from sequences or from a session. Returns undefined if it needs none. */
export function tryAwaitDefaults(
  state: TransactionState,
  host: Pick<Transaction, 'code' | 'schema'>,
  collection: CollectionInfo,
  rules: CollectionRules | undefined,
  given: ValueObject,
): Promise<ValueObject> | undefined {
  const omitted = rules?.awaitedDefaults?.(given);
  if (omitted === undefined || omitted.length === 0) return undefined;
  return withDefaults(state, host, collection, omitted, given);
}

async function withDefaults(
  state: TransactionState,
  host: Pick<Transaction, 'code' | 'schema'>,
  collection: CollectionInfo,
  omitted: ReturnType<NonNullable<CollectionRules['awaitedDefaults']>>,
  given: ValueObject,
): Promise<ValueObject> {
  const { deps } = state;
  // A session must draw from its sequences itself, so that `currval` knows the values. It also holds the state
  // of a sequence that its transaction has created or changed, and checks the privileges of a writer who may have only a GRANT.
  const hasSession =
    state.statements.writing?.isSql === true ||
    state.origin.writer?.hasSession === true ||
    state.statements.hasRunCode ||
    runsCode(collection) ||
    collection.access?.grants !== undefined ||
    collection.sql?.partitionOf !== undefined ||
    omitted.some(
      ({ sequence }) =>
        sequence === undefined || host.schema?.excludesWriters(sequence.id) === true,
    );
  const waiter: SequenceWaiter = {
    lockSession: () => deps.keyMaker.next(),
    lockWait: () => ({ timeoutMs: sequenceLockMsMax }),
    wait: (renewal) => renewal,
  };

  const row = objectFrom(given);
  for (const { column, sequence } of omitted)
    row[column] = await (hasSession
      ? host.code.defaultOf({ collection, event: 'insert' }, column)
      : deps.sequences.next(sequence!, waiter));
  return row;
}

/** A document that is ready to be inserted. */
export interface NewRow extends KeyChoice {
  readonly uuid: Uuid;
  readonly document: ValueObject;
}

/** Applies the rules to a document that is about to be inserted, and gives it its key. */
export function storedFormOf(
  state: TransactionState,
  collection: CollectionInfo,
  rules: CollectionRules | undefined,
  given: ValueObject,
  isTyped: boolean,
): NewRow {
  const prepared =
    rules?.prepare(given, { operation: 'insert', isTyped, origin: state.origin }) ?? given;
  const { key, isMade } = keyOfNew(() => generateKey(state, collection), collection, prepared);
  const plain = toStored(collection, prepared, key);
  const uuid = uuidOfKey(collection, key);
  return { key, isMade, uuid, document: rules?.encrypt?.(plain, uuid) ?? plain };
}
