import type { KvEngine } from '@themisdb/kv';
import { themisError } from '@themisdb/protocol';
import { getU32 } from './codec/integers.ts';
import { KeySpace, localShards, metaName } from './keys.ts';
import { migrations } from './migrations.ts';
import { openValue } from './sealed-value.ts';

/**
 * The data format that this build writes: the key layout of `keys.ts`, the record envelope and
 * the log commands. `versions.test.ts` opens a fixture of each format, so an accidental change fails a test.
 */
export const formatVersion: number = migrations.at(-1)!.dataFormat;

/** The format of the first release. It and all later ones stay readable. */
export const oldestFormatVersion = 10;

/**
 * Returns the data format of a shard, or undefined if the engine does not have that shard.
 * @throws FORMAT_UNKNOWN if this build cannot read it.
 */
export async function readFormat(engine: KvEngine, keys: KeySpace): Promise<number | undefined> {
  const stored = await engine.get(keys.meta(metaName.format));
  if (stored === undefined) return undefined;
  const version = openValue(stored, 'the format version') as number;
  if (version >= oldestFormatVersion && version <= formatVersion) return version;
  const remedy =
    version < oldestFormatVersion
      ? 'run themisdb export for each collection (or pg_dump) with the build that wrote it, and themisdb import (or psql) with this one'
      : 'open it with the newer build that wrote it';
  throw themisError('FORMAT_UNKNOWN', {
    message: `the data has format ${version}, but this build reads formats ${oldestFormatVersion} to ${formatVersion}: ${remedy}`,
    details: { found: version, newest: formatVersion },
  });
}

/** Returns the numbers of the shards in an engine. @throws FORMAT_UNKNOWN if this build cannot read one of them. */
export async function readableShards(engine: KvEngine): Promise<number[]> {
  const shards: number[] = [];
  for (;;) {
    const gte = new KeySpace((shards.at(-1) ?? 0) + 1).prefix();
    const range = { gte, lt: new KeySpace(localShards).prefix() };
    let shard: number | undefined;
    for await (const [entry] of engine.scan(range, { limit: 1, keysOnly: true }))
      shard = getU32(entry!.key, 0);
    if (shard === undefined) return shards;
    await readFormat(engine, new KeySpace(shard));
    shards.push(shard);
  }
}

/** Returns the encoded members of a shard that is not open, or undefined if they are still its initial ones. */
export async function storedMembership(
  engine: KvEngine,
  shard: number,
): Promise<Uint8Array | undefined> {
  return await engine.get(new KeySpace(shard).meta(metaName.membership));
}
