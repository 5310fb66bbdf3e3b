// The records of the feed, after their type:
//
// | Type | Content | Meaning |
// |---|---|---|
// | `added` | a batch | The apply buffer has taken the batch. |
// | `sealed` | nothing | It has sealed its table. |
// | `edited` | base, writes | The engine beneath the layers has taken the writes, which makes a new base. |
// | `drained` | pruned regions, a batch | The newest base has the sealed table, and the batch, which was not buffered. |
// | `notice` | log, bytes | The writer of a log has announced something. |
//
// A batch is its origin, if it has one, followed by the writes that do not follow from the origin.
import { emptyBytes, prefixEnd, type ByteReader, type ByteWriter } from '@themisdb/base';
import type { BatchOrigin, KvBatch, KvOperation } from '../engine.ts';
import { plainOperations, isBulkWrite } from '../batch.ts';

export const recordType = { added: 0, sealed: 1, edited: 2, drained: 3, notice: 4 } as const;

const operationType = { end: 0, put: 1, delete: 2, deleteRange: 3 } as const;

/** A batch as a mirror receives it. */
export interface FedBatch {
  readonly writes: readonly KvOperation[];
  /** `entries` is at what `BatchOrigin.encode` has written. */
  readonly origin: { readonly log: number; readonly entries: ByteReader } | undefined;
}

/** @param needsValue Whether a mirror uses the value of a put. If not, it receives an empty one. */
export function writeOperations(
  out: ByteWriter,
  operations: Iterable<KvOperation>,
  needsValue: (key: Uint8Array) => boolean,
): void {
  for (const operation of operations) {
    out.u8(operationType[operation.type]);
    out.sized(operation.type === 'deleteRange' ? operation.gte : operation.key);
    if (operation.type === 'deleteRange') out.sized(operation.lt);
    if (operation.type === 'put')
      out.sized(needsValue(operation.key) ? operation.value : emptyBytes);
  }
  out.u8(operationType.end);
}

export function readOperations(from: ByteReader): KvOperation[] {
  const operations: KvOperation[] = [];
  for (let type = from.u8(); type !== operationType.end; type = from.u8()) {
    const key = from.sized();
    if (type === operationType.put) operations.push({ type: 'put', key, value: from.sized() });
    else if (type === operationType.delete) operations.push({ type: 'delete', key });
    else operations.push({ type: 'deleteRange', gte: key, lt: from.sized() });
  }
  return operations;
}

/** Writes a batch that the apply buffer has taken. */
export function writeBuffered(
  out: ByteWriter,
  batch: KvBatch,
  origin: BatchOrigin | undefined,
): void {
  writeOperations(out, plainOperations(batch.slice(origin?.writes)), always);
  writeOrigin(out, origin);
}

/** Writes a batch that has passed by the apply buffer. A mirror finds its values in the base, and only has to forget the old ones. */
export function writeUnbuffered(
  out: ByteWriter,
  batch: KvBatch,
  origin: BatchOrigin | undefined,
): void {
  writeOperations(out, asDeletions(batch.slice(origin?.writes)), always);
  writeOrigin(out, origin);
}

export function readBatch(from: ByteReader): FedBatch {
  const writes = readOperations(from);
  return { writes, origin: from.isAtEnd ? undefined : { log: from.varint(), entries: from } };
}

function writeOrigin(out: ByteWriter, origin: BatchOrigin | undefined): void {
  if (origin === undefined) return;
  out.varint(origin.log);
  origin.encode(out);
}

/** Returns deletions that cover all keys which a batch can change. */
function* asDeletions(batch: KvBatch): Iterable<KvOperation> {
  for (const { region } of batch.filter(isBulkWrite))
    yield { type: 'deleteRange', gte: region, lt: prefixEnd(region)! };
  for (const operation of plainOperations(batch))
    yield operation.type === 'put' ? { type: 'delete', key: operation.key } : operation;
}

const always = (): boolean => true;
