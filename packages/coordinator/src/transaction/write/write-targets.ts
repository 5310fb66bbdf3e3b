// The stored form of the entity that a write names, and the errors of single items.
import { hasCode, type ValueObject } from '@themisdb/base';
import type { CollectionInfo } from '@themisdb/catalog';
import { decodeBody, type AnyRecord } from '@themisdb/storage/format';

/** The document as stored: without derived attributes. */
export function storedDocument(collection: CollectionInfo, record: AnyRecord): ValueObject {
  return decodeBody(collection, record.bytes, record.bodyStart);
}

export function attempt<T>(run: () => T): T | { readonly error: unknown } {
  try {
    return run();
  } catch (error) {
    return { error };
  }
}

export async function attemptLater<T>(
  run: () => Promise<T>,
): Promise<T | { readonly error: unknown }> {
  try {
    return await run();
  } catch (error) {
    // A conflict fails the whole transaction, not just this item.
    if (hasCode(error, 'WRITE_CONFLICT')) throw error;
    return { error };
  }
}
