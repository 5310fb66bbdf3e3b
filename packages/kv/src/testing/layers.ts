import { toHex, type Prng } from '@themisdb/base';
import type { SimEnv } from '@themisdb/testing';
import type { KvBatch, KvEngine, KvEntry, KvRange, KvWrite, ScanOptions } from '../engine.ts';
import { spanOf } from '../layers/inner-keys.ts';
import type { LayersOptions } from '../layers/layered-engine.ts';
import { removalMarker } from '../runs/block.ts';
import { packEntries } from '../runs/pack.ts';

export const tiny: LayersOptions = {
  folder: 'state/runs',
  regionBytes: () => 1,
  hasFilter: (region) => region[0]! % 2 === 1,
  isFolded: (region) => region[0] !== 0xff,
  isIndex: (key) => key[0] !== 0xff,
  cacheBytes: 100_000,
  deltaCacheBytes: 12_000,
  foldKeys: 6,
  fileBytes: 120,
  blockBytes: 30,
  trimKeys: 2,
  openFilesMax: 3,
};
export const first: Uint8Array = Uint8Array.of(1);
export const staging: Uint8Array = Uint8Array.of(9);
export const keyOf = (region: number, n: number): Uint8Array => Uint8Array.of(region, n >> 8, n);
export const show = ({ key, value }: KvEntry): string => `${toHex(key)}=${toHex(value)}`;
export const seeds = (count: number): number[] => Array.from({ length: count }, (_, seed) => seed);

export async function contents(
  engine: KvEngine,
  range: KvRange = {},
  options: ScanOptions = {},
): Promise<string> {
  const found: KvEntry[] = [];
  for await (const batch of engine.scan(range, options)) found.push(...batch);
  return found.map(show).join(' ');
}

export function ingest(
  region: Uint8Array,
  numbers: readonly number[],
  valueOf = (): Uint8Array => Uint8Array.of(1, 2),
): KvWrite {
  return {
    type: 'ingest',
    ...packEntries(
      numbers.map((n) => ({ key: keyOf(region[0]!, n), value: valueOf() })),
      region,
    ),
  };
}

export function randomBatch(prng: Prng): KvBatch {
  const value = (): Uint8Array =>
    prng.chance(0.1)
      ? removalMarker
      : new Uint8Array(prng.pick([2, 3, 9, 140])).fill(prng.pick([255, prng.below(256)]));
  if (prng.chance(0.08)) {
    const n = prng.below(60);
    const gap = { gte: keyOf(1, n), lt: keyOf(1, n + prng.between(3, 8)) };
    return [{ type: 'deleteRange', ...gap }, ingest(first, [n, n + 1, n + 3], value)];
  }
  return Array.from({ length: prng.between(1, 6) }, (): KvWrite => {
    const [id, n, dice] = [prng.between(1, 2), prng.below(60), prng.below(100)];
    const [region, key] = [Uint8Array.of(id), keyOf(id, n)];
    if (dice < 55) return { type: 'put', key, value: value() };
    if (dice < 86) return { type: 'delete', key };
    if (dice < 89)
      return {
        type: 'deleteRange',
        gte: key,
        lt: keyOf(prng.chance(0.1) ? 3 : id, n + prng.below(12)),
      };
    if (dice < 96) return ingest(prng.pick([region, staging]), [n, n + 1, n + 3, n + 9], value);
    if (dice < 99)
      return {
        type: 'link',
        region,
        from: staging,
        header: prng.pick([undefined, Uint8Array.of(n)]),
      };
    return { type: 'deleteRange', ...spanOf(staging) };
  });
}

/** Makes writes take time before and after their effect. */
export function slow<Engine extends KvEngine>(engine: Engine, { timers, prng }: SimEnv): Engine {
  const write = engine.write.bind(engine);
  engine.write = async (batch) => {
    await timers.sleep(prng.float());
    await write(batch);
    await timers.sleep(prng.float());
  };
  return engine;
}
