import type { Value } from '@themisdb/base';
import type { Timestamp } from '../contract/transaction.ts';
import { openValue, sealValue } from './sealed-value.ts';

/** The watermarks of garbage collection. They are part of the replicated state. */
export interface Retained {
  /** The oldest timestamp that can still be read. */
  readonly historyStart: Timestamp;
  /** Versions superseded by commands up to this log index have been deleted. */
  readonly historyIndex: number;
  /** Changes up to this log index cannot be read any more. */
  readonly trimmedIndex: number;
  /** The version that corresponds to `trimmedIndex`, used by the change feed of a sharded database. */
  readonly trimmedVersion: Timestamp;
}

export const allRetained: Retained = {
  historyStart: 0n,
  historyIndex: 0,
  trimmedIndex: 0,
  trimmedVersion: 0n,
};

export function encodeRetained(retained: Retained): Uint8Array {
  const { historyStart, historyIndex, trimmedIndex, trimmedVersion } = retained;
  return sealValue([...words(historyStart), historyIndex, trimmedIndex, ...words(trimmedVersion)]);
}

function words(timestamp: Timestamp): readonly [number, number] {
  return [Number(timestamp >> 32n), Number(timestamp & 0xffffffffn)];
}

function timestampOf(high: number, low: number): Timestamp {
  return (BigInt(high) << 32n) | BigInt(low);
}

export function decodeRetained(bytes: Uint8Array | undefined): Retained {
  if (bytes === undefined) return allRetained;
  const [high, low, historyIndex, trimmedIndex, trimmedHigh = 0, trimmedLow = 0] = openValue(
    bytes,
    'the retention record',
  ) as readonly Value[] as readonly number[];
  return {
    historyStart: timestampOf(high!, low!),
    historyIndex: historyIndex!,
    trimmedIndex: trimmedIndex!,
    // Older stores lack this field, but they had only one shard and so do not need it.
    trimmedVersion: timestampOf(trimmedHigh, trimmedLow),
  };
}
