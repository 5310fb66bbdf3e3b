import { ByteReader, ByteWriter, concatBytes } from '@themisdb/base';
import type { KvOperation } from '@themisdb/kv';
import { getU64 } from '../codec/integers.ts';
import type { StoreContext } from '../context.ts';
import type { Timestamp } from '../contract/transaction.ts';
import { metaName, space, spaceOf, type KeySpace } from '../keys.ts';
import type { CommandWriter } from '../log/command.ts';
import { timestampBytes } from '../timestamp.ts';

/**
 * Lists the superseded versions that come with a range from another shard. The changes that name them stay there, so
 * this shard would never give them up. All were superseded before `version`, which is that of the transfer.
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

/** What can be deleted of each transfer up to the horizon, oldest first: its history, and the list of that. */
export async function* movedHistoryUpTo(
  { engine, keys }: Pick<StoreContext, 'engine' | 'keys'>,
  horizon: Timestamp,
): AsyncGenerator<{ readonly version: Timestamp; readonly dead: readonly Uint8Array[] }, void> {
  const range = { gte: listKey(keys, 0n), lt: listKey(keys, horizon + 1n) };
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
