import { ByteReader, ByteWriter, concatBytes } from '@themisdb/base';
import type { KvOperation } from '@themisdb/kv';
import type { Timestamp } from '../contract/transaction.ts';
import { getU64 } from '../format/codec/integers.ts';
import type { CommandWriter } from '../format/command.ts';
import { metaName, space, spaceOf, type KeySpace } from '../format/keys.ts';
import { timestampBytes } from '../format/timestamp.ts';
import type { ShardState } from './shard-state.ts';

/**
 * Records the keys of the old record versions that arrive with a range move. Garbage collection normally
 * finds old versions through the change log, but their change records stay on the source shard. All of these
 * versions were superseded before `version`, the timestamp of the move.
 */
export function listMovedHistory(
  command: CommandWriter,
  keys: KeySpace,
  {
    operations,
    version,
  }: { readonly operations: readonly KvOperation[]; readonly version: Timestamp },
): void {
  const out = new ByteWriter(1024);
  for (const operation of operations)
    if (operation.type === 'put' && spaceOf(operation.key) === space.history)
      out.sized(operation.key);
  const list = out.slice();
  if (list.length > 0) command.put(listKey(keys, version), list);
}

/**
 * Yields the keys to delete for each range move up to `cutoff`, oldest first: the old record versions that
 * arrived with the move, and the entry that lists them.
 */
export async function* movedHistoryUpTo(
  { engine, keys }: Pick<ShardState, 'engine' | 'keys'>,
  cutoff: Timestamp,
): AsyncGenerator<{ readonly version: Timestamp; readonly dead: readonly Uint8Array[] }, void> {
  const range = { gte: listKey(keys, 0n), lt: listKey(keys, cutoff + 1n) };
  for await (const batch of engine.scan(range, { batchEntries: 8 }))
    for (const { key, value } of batch) {
      const dead = [key];
      for (const from = new ByteReader(value); !from.isAtEnd;) dead.push(from.sized());
      yield { version: getU64(key, key.length - 8), dead };
    }
}

function listKey(keys: KeySpace, version: Timestamp): Uint8Array {
  return concatBytes(keys.meta(metaName.movedHistory), timestampBytes(version));
}
