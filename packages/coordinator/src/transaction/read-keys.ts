import { emptyBytes, thresholds, type Awaitable, type Lease } from '@themisdb/base';
import { memoryExhausted, themisError } from '@themisdb/protocol';
import { ownerOf, space, spaceOf } from '@themisdb/storage/format';
import type { KeyReader } from '../read/distributed-view.ts';
import type { TransactionState } from './state.ts';

type Values = (Uint8Array | undefined)[];

/**
 * Reads keys of which many may be those of large records. Such a read is made in parts, and is charged to the caller before
 * each of them.
 *
 * @param wanted With `existence`, a record may be returned as no bytes. Other values are always whole.
 * @throws TOO_MANY_REQUESTS, QUERY_MEMORY
 */
export function readKeys(
  state: TransactionState,
  reader: KeyReader,
  keys: readonly Uint8Array[],
  wanted: 'records' | 'existence',
): Awaitable<Values> {
  return keys.length === 1 || endOfPart(state, keys, 0) === keys.length
    ? reader.get(keys)
    : readParts(state, reader, keys, wanted);
}

/** A part ends with the key that makes it reach `thresholds.fetchedBytes`. */
function endOfPart({ deps }: TransactionState, keys: readonly Uint8Array[], start: number): number {
  let end = start;
  for (let bytes = 0; end < keys.length && bytes < thresholds.fetchedBytes; end++)
    bytes += deps.largeRecords.bytesOf(keys[end]!);
  return end;
}

async function readParts(
  state: TransactionState,
  reader: KeyReader,
  keys: readonly Uint8Array[],
  wanted: 'records' | 'existence',
): Promise<Values> {
  const { largeRecords } = state.deps;
  const memory = state.scheduler?.leaseMemory?.();
  const values: Values = [];
  try {
    while (values.length < keys.length) {
      state.mustBeOpen();
      const part = keys.slice(values.length, endOfPart(state, keys, values.length));
      const expected = part.reduce((bytes, key) => bytes + largeRecords.bytesOf(key), 0);
      if (memory?.tryAdd(expected) === false) throw refusal(memory);
      let kept = 0;
      for (const [i, value] of (await reader.get(part)).entries()) {
        const key = part[i]!;
        const isRecord = value !== undefined && spaceOf(key) === space.record;
        if (isRecord) largeRecords.note(ownerOf(key), key, value.length);
        values.push(isRecord && wanted === 'existence' ? emptyBytes : value);
        kept += values.at(-1)?.length ?? 0;
      }
      memory?.add(kept - expected);
    }
    return values;
  } finally {
    memory?.close();
  }
}

function refusal(memory: Lease): Error {
  if (!memory.isDominant) return memoryExhausted(memory);
  return themisError('QUERY_MEMORY', {
    message: `the rows that are fetched together take more than ${memory.used} bytes of memory; ask for fewer at a time, or raise the setting memoryBytes`,
    details: { limit: 'memory', max: memory.quota.leaseMax },
  });
}
