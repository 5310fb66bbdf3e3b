// The log entries from which a mirror derives a batch: for each, its index, term, command and membership.
// A command of several parts is sent as one entry, because a mirror may have joined after its first part.
import { emptyBytes, type ByteReader } from '@themisdb/base';
import type { BatchOrigin, KvBatch } from '@themisdb/kv';
import type { LogEntry } from '../contract/command-log.ts';
import { CommandWriter, timestampOfCommand } from '../format/command.ts';

/** Leaves out the content of a file that a command loads. A mirror opens the file where the owner's layers have put it. */
export function forMirrors(command: Uint8Array, writes: KvBatch): Uint8Array {
  const [write] = writes;
  if (writes.length > 1 || write?.type !== 'ingest') return command;
  const short = new CommandWriter(timestampOfCommand(command), 64);
  short.write({ type: 'ingest', region: write.region, file: emptyBytes });
  return short.finish().payload;
}

/** @param writes The number of writes that the entries have caused. */
export function originOf(
  shard: number,
  entries: readonly LogEntry[],
  writes: number,
): BatchOrigin | undefined {
  const last = entries.at(-1);
  if (last === undefined) return undefined;
  return {
    log: shard,
    index: last.index,
    writes,
    encode(out) {
      for (const { index, term, data, membership } of entries) {
        out.varint(index);
        out.varint(term);
        out.optional(data);
        out.optional(membership);
      }
    },
  };
}

export function readMirroredEntries(from: ByteReader): LogEntry[] {
  const entries: LogEntry[] = [];
  while (!from.isAtEnd)
    entries.push({
      index: from.varint(),
      term: from.varint(),
      data: from.optional(),
      membership: from.optional(),
    });
  return entries;
}
