import { allOrFirstError } from '@themisdb/base';
import type { LockWait } from '@themisdb/storage';
import {
  KeySpace,
  space,
  textRangeOf,
  type TableLocks,
  type TransactionState,
} from '@themisdb/storage/internal';
import { viewOf } from '../read/distributed-view.ts';
import type { LockHolder } from './lock-holder.ts';
import { restart } from './restart.ts';

/** Excludes the writers of a table, and other loads. Unlike a schema change, this admits `key share`. */
export async function excludeWriters(
  holder: LockHolder,
  id: number,
  wait: LockWait,
): Promise<void> {
  const { mark } = holder;
  try {
    await holder.lockTable(id, 'no key update', wait);
    await holder.lockTable(id, 'share', wait);
  } catch (error) {
    holder.releaseTo(mark);
    throw error;
  }
}

/** See `TableLocks.mustBeUnchanged`. */
export async function mustHaveSameRows(
  holder: LockHolder,
  state: TransactionState,
  id: number,
  wait: LockWait,
): Promise<void> {
  const view = viewOf(state.snapshot());
  const check = async (shard: number): Promise<void> => {
    const ranges = [textRangeOf(new KeySpace(shard).owned(space.record, id))];
    const claims = view.catalog
      .byId(id)!
      .indexes.map((index) => textRangeOf(new KeySpace(shard).owned(space.placed, index.id)));
    const { status } = await holder.acquire(shard, [], {
      ...wait,
      ranges: [...ranges, ...claims],
      since: view.since(shard),
    });
    if (status !== 'unchanged') throw restart('changed');
  };
  await allOrFirstError([...holder.grants.keys()].map(check));
}

/** The table locks of a transaction that locks no rows. Its retry takes them before its snapshot. */
export class OptimisticTableLocks implements TableLocks {
  readonly tables: Set<number> = new Set();
  readonly holder: LockHolder;
  readonly #state: TransactionState;

  constructor(holder: LockHolder, state: TransactionState) {
    this.holder = holder;
    this.#state = state;
  }

  async lock(id: number, timeoutMs?: number): Promise<void> {
    await excludeWriters(this.holder, id, { ...this.#wait, timeoutMs });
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
