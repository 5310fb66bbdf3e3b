// The changes of a staged layer are one `load` record in the change log. They are listed in pages, which are staged and
// linked with the rows. A page is `[0]` and the uuids of inserted entities, or `[1]` and the result of `encodeChanges`.
import { concatBytes } from '@themisdb/base';
import type { KvEngine } from '@themisdb/kv';
import { uuidFromBytes } from '@themisdb/protocol';
import type { StagedShare } from '../contract/staging.ts';
import { decodeChanges, encodeChanges, type ChangeRecord } from './change-codec.ts';
import { getU53, getU64, setU53, setU64 } from './codec/integers.ts';
import { encodeCount } from './counters.ts';
import { rangeOf, regionBytesOf, type KeySpace } from './keys.ts';

export const pageChangesMax = 256;

export function loadRecordOf({
  id,
  collectionId,
  changes,
  historyBytes,
}: StagedShare): ChangeRecord {
  const detail = new Uint8Array(24);
  setU64(detail, 0, id);
  setU53(detail, 8, changes);
  setU53(detail, 16, historyBytes);
  return { operation: 'load', collectionId, detail };
}

export function sizeOfLoad({
  detail,
}: ChangeRecord): Pick<StagedShare, 'changes' | 'historyBytes'> {
  return { changes: getU53(detail!, 8), historyBytes: getU53(detail!, 16) };
}

export function encodePage(changes: Uint8Array | readonly ChangeRecord[]): Uint8Array {
  return changes instanceof Uint8Array
    ? concatBytes(Uint8Array.of(0), changes)
    : concatBytes(Uint8Array.of(1), encodeChanges(0n, changes));
}

export function decodePage(page: Uint8Array, collectionId: number): readonly ChangeRecord[] {
  if (page[0] === 1) return decodeChanges(page.subarray(1)).changes;
  return Array.from({ length: page.length >> 4 }, (_, i) => ({
    operation: 'insert',
    collectionId,
    uuid: uuidFromBytes(page, 1 + 16 * i),
  }));
}

/** Returns the region with the pages of a `load` record. */
export function regionOfLoad(
  keys: KeySpace,
  version: bigint,
  { detail }: ChangeRecord,
): Uint8Array {
  return keys.loaded(version, getU64(detail!, 0));
}

/** The inverse of `regionOfLoad`. */
export function versionOfPages(region: Uint8Array): bigint {
  return getU64(region, region.length - 16);
}

/** Returns the version of the load to which a page belongs. */
export function versionOfPageKey(key: Uint8Array): bigint {
  return versionOfPages(key.subarray(0, regionBytesOf(key)));
}

/** Yields the changes of a `load` record of one shard, after the first `skip`. */
export async function* loadedChanges(
  source: Pick<KvEngine, 'scan'>,
  keys: KeySpace,
  version: bigint,
  load: ChangeRecord,
  skip = 0,
): AsyncGenerator<readonly ChangeRecord[], void> {
  const { collectionId } = load;
  const region = regionOfLoad(keys, version, load);
  const range = { gte: concatBytes(region, encodeCount(skip)), lt: rangeOf(region).lt };
  for await (const batch of source.scan(range, { batchEntries: 4 }))
    for (const { key, value } of batch)
      yield decodePage(value, collectionId).slice(skip - getU53(key, region.length) - 1);
}
