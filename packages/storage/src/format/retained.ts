import type { Timestamp } from '../contract/transaction.ts';
import { openValue, sealValue } from './sealed-value.ts';
import { formatTimestamp, tryTimestamp } from './timestamp.ts';

/** The watermarks of garbage collection. They are part of the replicated state. */
export interface Retained {
  /** The oldest timestamp that can still be read. */
  readonly historyStart: Timestamp;
  /** The versions that changes up to this version superseded have been deleted. */
  readonly collectedVersion: Timestamp;
  /** Changes up to this version cannot be read any more. */
  readonly trimmedVersion: Timestamp;
}

const allRetained: Retained = { historyStart: 0n, collectedVersion: 0n, trimmedVersion: 0n };

export function encodeRetained({
  historyStart,
  collectedVersion,
  trimmedVersion,
}: Retained): Uint8Array {
  return sealValue([historyStart, collectedVersion, trimmedVersion].map(formatTimestamp));
}

export function decodeRetained(bytes: Uint8Array | undefined): Retained {
  if (bytes === undefined) return allRetained;
  const texts = openValue(bytes, 'the retention record') as readonly string[];
  const at = (i: number): Timestamp => tryTimestamp(texts[i]!)!;
  return { historyStart: at(0), collectedVersion: at(1), trimmedVersion: at(2) };
}
