import { assert, thresholds, type ValueObject } from '@themisdb/base';
import {
  publicVersionOf,
  shownNameOf,
  type CollectionInfo,
  type TrailingCopy,
} from '@themisdb/catalog';
import { retryError, stringifyJson, type Uuid } from '@themisdb/protocol';
import { ringRangesOf, tokensEnd, uuidOfKey, type TokenRange } from '@themisdb/sharding';
import {
  runTransaction,
  type Change,
  type StoredRecord,
  type Transaction,
} from '@themisdb/storage';
import { inSmallBatches } from '../lookup/small-batches.ts';
import type { Session } from '../session/session.ts';
import { refusalOf, type RowConversion } from './row-conversion.ts';

/** A large table is loaded in this many parts, each of which shows as progress, and is repeated alone after a conflict. */
const parts = 8n;
const readTogether = 32;

/** Lets other requests run between the batches of a schema change. The caller's deadline cancels the change. */
export async function pauseChange(session: Session): Promise<void> {
  await session.timeSlice().pause();
  session.database.mustBeOpen();
  session.caller.checkDeadline();
}

/** Loads the rows that `source` sees into the hidden copy of their table. */
export async function loadCopy(
  session: Session,
  conversion: RowConversion,
  source: Transaction,
): Promise<void> {
  const { store } = session.database;
  const { old, target } = conversion.rewrite;
  const reader = source.reader(old);
  const count = await reader.count();
  if (count === 0) return;
  const addedBytes = stringifyJson(
    target.columns?.map((each) => each.default ?? null) ?? [],
  ).length;
  for (const ringRanges of count < thresholds.copiedInPartsRowsMin ? [undefined] : partsOf(old))
    await runTransaction(store, { isolation: 'snapshot' }, async (transaction) => {
      const loader = transaction.writer(target).beginLoad({
        ...conversion.loadOptions,
        checkSize: session.database.diskLimits.growthOf(session.caller, transaction)?.loadCheck(),
      });
      try {
        for await (const rows of inSmallBatches(reader.scan({ ringRanges }), { addedBytes })) {
          await conversion.load(loader, rows);
          await pauseChange(session);
          if (store.catalog().byId(target.id) === undefined) throw interrupted(old);
        }
        await loader.finish();
      } finally {
        await loader.close();
      }
    });
}

function partsOf({ home }: CollectionInfo): (readonly TokenRange[])[] {
  const size = tokensEnd / parts;
  return Array.from({ length: Number(parts) }, (_, n) =>
    ringRangesOf(home, { start: BigInt(n) * size, end: BigInt(n + 1) * size }),
  );
}

/**
 * The hidden copy of a table that is still written. Between its rounds, it has exactly the rows of one snapshot.
 *
 * A round takes a new snapshot, and reads the change log between the two twice: it first removes every row that has changed,
 * and then inserts those that still exist. The copy is therefore always a subset of a snapshot, and a duplicate in it is real.
 */
export class OnlineCopy implements TrailingCopy {
  readonly #session: Session;
  readonly #conversion: RowConversion;
  #snapshot: Transaction | undefined;

  constructor(session: Session, conversion: RowConversion) {
    this.#session = session;
    this.#conversion = conversion;
  }

  async load(): Promise<void> {
    await loadCopy(this.#session, this.#conversion, await this.#advance());
  }

  async catchUp(): Promise<number> {
    const before = this.#snapshot!;
    try {
      const now = await this.#advance();
      let count = 0;
      for await (const changes of this.#changes(before, now)) {
        count += changes.length;
        await this.#remove(changes, before);
      }
      if (count > 0)
        for await (const changes of this.#changes(before, now)) await this.#insert(changes, now);
      return count;
    } finally {
      before.rollback();
    }
  }

  async finish(): Promise<void> {
    const { old, target } = this.#conversion.rewrite;
    await this.catchUp();
    const [rows, copied] = await Promise.all([
      this.#snapshot!.reader(old).count(),
      this.#write((transaction) => transaction.reader(target).count()),
    ]);
    assert(rows === copied, 'a copy has as many rows as its table');
  }

  close(): void {
    this.#snapshot?.rollback();
  }

  async #advance(): Promise<Transaction> {
    const { old, target } = this.#conversion.rewrite;
    const snapshot = await this.#session.database.store.beginSnapshot({ readOnly: true });
    this.#snapshot = snapshot;
    const table = snapshot.catalog.byId(old.id);
    const isSame = table !== undefined && publicVersionOf(table) === publicVersionOf(old);
    if (!isSame || table.home !== old.home || snapshot.catalog.byId(target.id) === undefined)
      throw interrupted(old);
    return snapshot;
  }

  async *#changes(from: Transaction, to: Transaction): AsyncIterable<readonly Change[]> {
    const { store } = this.#session.database;
    const { id, namespace, name: collection } = this.#conversion.rewrite.old;
    const upTo = await store.changesEnd(to);
    for (let after = await store.changesEnd(from); ;) {
      const { changes, next, hasMore } = await store.readChanges({
        after,
        upTo,
        namespace,
        collection,
        needs: (each) => each.id === id,
        omitsDocuments: true,
        limit: thresholds.batchRows,
      });
      const ofRows = changes.filter(({ uuid }) => uuid !== undefined);
      if (ofRows.length > 0) yield ofRows;
      if (!hasMore) return;
      after = next;
      await pauseChange(this.#session);
    }
  }

  /** Removes the copies of the rows as they were in `before`. */
  async #remove(changes: readonly Change[], before: Transaction): Promise<void> {
    const { old, target, plan } = this.#conversion.rewrite;
    const changed = [...new Set(changes.map(({ uuid }) => uuid!))];
    const uuids = plan.changesKeys ? [] : changed;
    if (plan.changesKeys)
      for await (const rows of readBatches(before, old, changed))
        for (const row of rows)
          uuids.push(uuidOfKey(target, (await this.#conversion.convert(row))['_key'] as string));
    await this.#write(async (transaction) => {
      const writer = transaction.writer(target);
      for await (const rows of readBatches(transaction, target, uuids)) {
        for (const { uuid } of rows) await writer.remove(uuid);
        await writer.makeRoom();
      }
    });
  }

  /** A row that has changed several times is inserted for the last of its changes. */
  async #insert(changes: readonly Change[], now: Transaction): Promise<void> {
    const { old, target } = this.#conversion.rewrite;
    const versions = new Map(changes.map(({ uuid, timestamp }) => [uuid!, timestamp]));
    const rows = readBatches(now, old, [...versions.keys()]);
    for await (const batch of inSmallBatches(rows)) {
      const documents: ValueObject[] = [];
      for (const row of batch)
        if (row.version === versions.get(row.uuid))
          documents.push(await this.#conversion.convert(row));
      await this.#write(async (transaction) => {
        const results = await transaction.writer(target).insertMany(documents);
        for (const [i, result] of results.entries())
          if ('error' in result) throw refusalOf(old, result.error, documents[i]!);
      });
    }
  }

  async #write<Result>(work: (transaction: Transaction) => Promise<Result>): Promise<Result> {
    return (await runTransaction(this.#session.database.store, {}, work)).result;
  }
}

/** Yields the rows that exist. */
async function* readBatches(
  transaction: Transaction,
  table: CollectionInfo,
  uuids: readonly Uuid[],
): AsyncIterable<readonly StoredRecord[]> {
  const reader = transaction.reader(table);
  for (let at = 0; at < uuids.length; at += readTogether)
    yield (await reader.getMany(uuids.slice(at, at + readTogether))).filter(
      (row) => row !== undefined,
    );
}

function interrupted(table: CollectionInfo): Error {
  return retryError(
    'locks lost',
    `the change of "${shownNameOf(table)}" was interrupted; run it again`,
  );
}
