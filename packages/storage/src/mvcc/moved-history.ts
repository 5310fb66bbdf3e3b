import { ByteReader, ByteWriter, concatBytes } from '@themisdb/base';
import type { KvOperation } from '@themisdb/kv';
import type { Timestamp } from '../contract/transaction.ts';
import { getU64 } from '../format/codec/integers.ts';
import type { CommandWriter } from '../format/command.ts';
import { metaName, space, spaceOf, type KeySpace } from '../format/keys.ts';
import { timestampBytes } from '../format/timestamp.ts';
import type { ShardState } from './shard-state.ts';

/**
 * Records the history keys that arrive with a range move. The changes that refer to them stay on the
 * source shard, so garbage collection would otherwise never find them. All of them were superseded
 * before `version`, the version of the transfer.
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
 * Yields the keys to delete for each transfer up to `cutoff`, oldest first: its history keys, and the
 * list itself.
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
