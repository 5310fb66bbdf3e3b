import type { KvBatch, KvBulkWrite, KvEngine, KvOperation, KvPuts, KvWrite } from './engine.ts';

/** The number of packed puts. */
export function putCount({ places }: KvPuts): number {
  return places.length / 4;
}

/** The key of put `i`, as a view of the shared buffer. */
export function putKey({ bytes, places }: KvPuts, i: number): Uint8Array {
  return bytes.subarray(places[4 * i], places[4 * i + 1]);
}

/** The value of put `i`, as a view of the shared buffer. */
export function putValue({ bytes, places }: KvPuts, i: number): Uint8Array {
  return bytes.subarray(places[4 * i + 2], places[4 * i + 3]);
}

/** Iterates over the operations of a batch, unpacking packed puts. Bulk writes are left out. */
export function* eachOperation(batch: KvBatch): Iterable<KvOperation> {
  for (const write of batch) {
    if (isBulkWrite(write)) continue;
    if (write.type !== 'puts') yield write;
    else
      for (let i = 0; i < putCount(write); i++)
        yield { type: 'put', key: putKey(write, i), value: putValue(write, i) };
  }
}

/** Counts the operations of a batch, including each packed put. */
export function operationCount(batch: KvBatch): number {
  let count = 0;
  for (let i = 0; i < batch.length; i++) {
    const write = batch[i]!;
    count += write.type === 'puts' ? putCount(write) : 1;
  }
  return count;
}

export function isBulkWrite(write: KvWrite): write is KvBulkWrite {
  return write.type === 'ingest' || write.type === 'link' || write.type === 'share';
}

/** Writes the files of a batch in advance. Returns undefined if it has none. See `KvEngine.prepareIngest`. */
export function prepareFiles(engine: KvEngine, batch: KvBatch): Promise<unknown> | undefined {
  if (!batch.some(isBulkWrite)) return undefined;
  // After an error, the write makes another attempt, and reports its own.
  return Promise.allSettled(
    batch.map(async (write) => write.type === 'ingest' && (await engine.prepareIngest?.(write))),
  );
}

/** The first key that a write names, or the start of its range or region. */
export function firstKeyOf(write: KvWrite): Uint8Array {
  if (isBulkWrite(write)) return write.region;
  return write.type === 'puts'
    ? putKey(write, 0)
    : write.type === 'deleteRange'
      ? write.gte
      : write.key;
}
