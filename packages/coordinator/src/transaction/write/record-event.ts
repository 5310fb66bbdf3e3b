import {
  hasFullIdentity,
  holdsMessages,
  publicationsOf,
  type Catalog,
  type CollectionInfo,
} from '@themisdb/catalog';
import { describeTable, encodeEvent, type RowEvent } from '@themisdb/storage/changes';
import type { AnyRecord } from '@themisdb/storage/format';
import type { TransactionState } from '../state.ts';

/** Undefined stands for a table that is not published. */
const descriptions = new WeakMap<Catalog, Map<CollectionInfo, Uint8Array | undefined>>();
/** The record of the change log, and the objects that hold an event until the commit. */
const eventOverheadBytes = 300;

function descriptionOf(info: CollectionInfo, catalog: Catalog): Uint8Array | undefined {
  if (!descriptions.has(catalog)) descriptions.set(catalog, new Map());
  const known = descriptions.get(catalog)!;
  if (!known.has(info)) {
    const publications = publicationsOf(info, catalog);
    known.set(
      info,
      publications.length === 0 && !holdsMessages(info)
        ? undefined
        : describeTable({ info, publications }),
    );
  }
  return known.get(info);
}

/** Appends a write to the events of a transaction, if its table is published. */
export function recordEvent(
  state: TransactionState,
  table: CollectionInfo,
  before: AnyRecord | undefined,
  after: AnyRecord | undefined,
): void {
  const operation = after === undefined ? 'delete' : before === undefined ? 'insert' : 'update';
  appendEvent(state, table, operation, before, after);
}

/** Like `recordEvent`, for an operation on all rows. */
export function recordTableEvent(
  state: TransactionState,
  table: CollectionInfo,
  operation: 'truncate' | 'fill',
): void {
  appendEvent(state, table, operation);
}

function appendEvent(
  state: TransactionState,
  table: CollectionInfo,
  operation: RowEvent['operation'],
  before?: AnyRecord,
  after?: AnyRecord,
): void {
  const description =
    state.options.isReplay === true ? undefined : descriptionOf(table, state.catalog);
  if (description === undefined) return;
  const writeBuffer = state.writes.buffer;
  const uuid = (after ?? before)?.uuid;
  const key = uuid && state.recordKey(table, uuid);
  const append = (content: RowEvent<AnyRecord> | Uint8Array): void => {
    const {
      count = 0,
      described: known = new Map<Uint8Array, number>(),
      last: previous,
    } = writeBuffer.events ?? {};
    const described = content === description ? new Map(known).set(description, count) : known;
    const detail = encodeEvent(count, described.get(description)!, content);
    const record = { operation: 'event', collectionId: table.id, uuid, detail } as const;
    writeBuffer.events = { count: count + 1, described, last: { record, key, previous } };
    writeBuffer.bytes += detail.length + eventOverheadBytes;
  };
  if (writeBuffer.events?.described.has(description) !== true) append(description);
  if (before === undefined || after === undefined) return append({ operation, before, after });
  const isKeyed = table.sql?.primaryKey !== undefined || table.columns === undefined;
  const keepsIdentity = isKeyed && before.uuid === uuid && !hasFullIdentity(table);
  append({ operation, before: keepsIdentity ? undefined : before, after });
}
