import { themisError } from '@themisdb/protocol';
import type { WalRecord } from '@themisdb/wal';

/** The kind of WAL record that holds a log entry. Kinds from 16 on belong to the replicated log. */
export const entryRecordKind = 3;

/**
 * Returns the data of the log entry in a WAL record, or undefined for an empty entry.
 * @throws FORMAT_UNKNOWN for any other kind of record.
 */
export function entryDataOf({ kind, payload, index }: WalRecord): Uint8Array | undefined {
  if (kind === entryRecordKind) return payload.length === 0 ? undefined : payload;
  throw themisError('FORMAT_UNKNOWN', {
    message: `log record ${index} is of kind ${kind}, which this build does not read`,
  });
}
