import type { Env } from '@themisdb/base';
import { makeMemoryEngine, withLayers, type KvEngine } from '@themisdb/kv';
import { regions } from '../format/regions.ts';

/** Opens an engine in memory. Its sorted runs, if it has any, are on the disk of `env`. */
export function openTestEngine(env: Env, hasSortedRuns: boolean): Promise<KvEngine> {
  return hasSortedRuns
    ? withLayers(makeMemoryEngine(), env, { ...regions, folder: 'runs', cacheBytes: 2 ** 22 })
    : Promise.resolve(makeMemoryEngine());
}
