import { allOrFirstError } from '@themisdb/base';
import type { Uuid } from '@themisdb/protocol';
import { rangesOfUndivided, soleOwnerOf, type SoleOwner } from '@themisdb/sharding';
import type { CollectionInfo } from '@themisdb/catalog';
import { type LockMode, type LockWait, keyText } from '@themisdb/storage';
import { KeySpace } from '@themisdb/storage/format';
import { lockModes, type WriteBufferMark } from '@themisdb/storage/commit';
import { rangesOfTable } from '../bulk/stage-writes.ts';
import type { TransactionDeps } from '../deps.ts';
import { type TransactionState } from '../state.ts';
import { noCollection, tableKey } from '@themisdb/storage/participant';
import {
  firstShardToLock,
  isLockError,
  LockHolder,
  type Acquisition,
  type LockHolderDeps,
} from '../../locks/lock-holder.ts';
import { restart } from '../../read/restart.ts';
import { ownersOf } from '../../read/shard-states.ts';

/** The locks that take the place of row locks and validation for staged writes. The commit checks that they are held. */
export interface TableLocks {
  readonly holder: LockHolder;
  /** Excludes the other writers of a table until the transaction ends. @throws 55P03 after `timeoutMs`. */
  lock(collectionId: number, timeoutMs?: number): Promise<void>;
  /** @throws WRITE_CONFLICT if a record of a locked table was written after the snapshot. */
  mustBeUnchanged(collectionId: number): Promise<void>;
  /** Called when writes have left the buffer, which invalidates its positions after `mark`. */
  onEvicted?(mark: WriteBufferMark): void;
  /** Releases all locks of the transaction. */
  close(): void;
}

type TableLockDeps = Pick<TransactionDeps, 'env' | 'catalog' | 'map' | 'placement'>;

/** Locks a table on all shards, as a change of its definition must. */
export function lockEverywhere(
  deps: TableLockDeps,
  holder: LockHolder,
  { id, mode }: { readonly id: number; readonly mode: LockMode },
  how: Acquisition,
): Promise<void> {
  return holder.lockTable(id, mode, how, firstShardToLock(deps.map(), deps.catalog().byId(id)));
}

/**
 * Excludes the writers of a table, and other loads. Unlike a schema change, this admits `key share`.
 * Returns the shard on which the locks begin.
 */
export async function excludeWriters(
  deps: TableLockDeps,
  holder: LockHolder,
  id: number,
  wait: LockWait,
): Promise<number> {
  const { mark } = holder;
  const table = deps.catalog().byId(id);
  try {
    for (const mode of ['no key update', 'share'] as const) {
      const home = table && (await tryLockAtHome(deps, holder, { table, mode }, wait));
      if (home === undefined) await lockEverywhere(deps, holder, { id, mode }, wait);
    }
  } catch (error) {
    holder.releaseTo(mark);
    throw error;
  }
  return firstShardToLock(deps.map(), table);
}

/** Locks tables for a schema change, within one timeout. After a refusal, the holder has none of the new locks. */
export async function tryLockTables(
  deps: TableLockDeps,
  holder: LockHolder,
  ids: readonly number[],
  wait: LockWait & { readonly timeoutMs: number },
): Promise<{ readonly id: number; readonly error: unknown } | undefined> {
  const { mark } = holder;
  const { clock } = deps.env;
  const endMs = clock.monotonicMs() + wait.timeoutMs;
  for (const id of ids) {
    const timeoutMs = Math.max(1, endMs - clock.monotonicMs());
    try {
      await lockEverywhere(deps, holder, { id, mode: 'update' }, { ...wait, timeoutMs });
    } catch (error) {
      if (!isLockError(error, '55P03')) throw error;
      holder.releaseTo(mark);
      return { id, error };
    }
  }
  return undefined;
}

const nilUuid = '00000000-0000-0000-0000-000000000000' as Uuid;

/**
 * Locks a table on one shard, if every conflicting lock is also taken there. That holds for the only shard of a table. For a
 * divided table, it holds for a shard of this node's region in the two modes that conflict only with locks on all shards. Two
 * unused keys at the ends of the range are locked too, so that the shard must own the range, and a move revokes the grant.
 *
 * Returns the shard, or undefined if the caller has to lock all shards and to refresh its catalog.
 */
export async function tryLockAtHome(
  deps: TableLockDeps,
  holder: LockHolder,
  { table, mode }: { readonly table: CollectionInfo; readonly mode: LockMode },
  how: Acquisition,
): Promise<number | undefined> {
  const home = soleOwnerOf(deps.map(), table) ?? shardInRegion(deps, table, mode);
  if (home === undefined) return undefined;
  const { shard, range } = home;
  const { id, schemaVersion } = table;
  const keys = new KeySpace(shard);
  const ends = [range.start, range.end - 1n].map((token) => ({
    key: keyText(keys.record(noCollection, token, nilUuid)),
    modes: lockModes['key share'],
  }));
  const { mark } = holder;
  const locks = [{ key: tableKey(keys, id), modes: lockModes[mode] }, ...ends];
  const { status } = await holder.acquire(shard, locks, {
    ...how,
    schema: new Map([[id, schemaVersion]]),
  });
  if (status !== 'stale') return shard;
  holder.releaseTo(mark);
  return undefined;
}

function shardInRegion(
  deps: TableLockDeps,
  table: CollectionInfo,
  mode: LockMode,
): SoleOwner | undefined {
  if (rangesOfUndivided(table) !== undefined || (mode !== 'key share' && mode !== 'intent'))
    return undefined;
  const range = deps.placement()?.homeRange(table.namespace);
  if (range === undefined) return undefined;
  const [shard, second] = ownersOf(deps.map(), [range]);
  return second === undefined ? { shard: shard!, range } : undefined;
}

/** See `TableLocks.mustBeUnchanged`. */
export async function mustHaveSameRows(
  holder: LockHolder,
  state: TransactionState,
  id: number,
  wait: LockWait,
): Promise<void> {
  const { view } = state.reads;
  const check = async (shard: number): Promise<void> => {
    const { status } = await holder.acquire(shard, [], {
      ...wait,
      ranges: rangesOfTable(new KeySpace(shard), view.catalog.byId(id)!),
      since: view.since(shard),
    });
    if (status !== 'unchanged') throw restart('row changed');
  };
  await allOrFirstError([...holder.grants.keys()].map(check));
}

/** The table locks of a transaction that locks no rows. Its retry takes them before its snapshot. */
export class OptimisticTableLocks implements TableLocks {
  readonly tables: Set<number> = new Set();
  readonly holder: LockHolder;
  readonly #state: TransactionState;

  /** @param queued The locks for which a retry has waited. */
  constructor(deps: LockHolderDeps, queued: LockHolder | undefined, state: TransactionState) {
    this.holder =
      queued?.tryKeep() === true ? queued : new LockHolder(deps, { isRestartable: true });
    this.#state = state;
  }

  async lock(id: number, timeoutMs?: number): Promise<void> {
    await excludeWriters(this.#state.deps, this.holder, id, { ...this.#wait, timeoutMs });
    this.tables.add(id);
  }

  mustBeUnchanged(id: number): Promise<void> {
    return mustHaveSameRows(this.holder, this.#state, id, this.#wait);
  }

  close(): void {
    this.holder.close();
  }

  get #wait(): LockWait {
    const { signal, onLockWait } = this.#state.options;
    return { signal: signal?.(), onWait: onLockWait };
  }
}
