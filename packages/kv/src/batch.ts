import type { KvBatch, KvBulkWrite, KvEngine, KvOperation, KvWrite } from './engine.ts';

/** Returns the operations of a batch, without its bulk writes. */
export function plainOperations(batch: KvBatch): KvOperation[] {
  return batch.filter((write): write is KvOperation => !isBulkWrite(write));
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
  return write.type === 'deleteRange' ? write.gte : write.key;
}
