import { compareBytes, TimeSlice, toHex } from '@themisdb/base';
import { makeSimEnv } from '@themisdb/testing';
import { sampleByEffort } from '@themisdb/testing/effort';
import { expect, test } from 'vitest';
import type { KvEntry } from '../engine.ts';
import { entriesOfBlock } from './block.ts';
import { Sorter } from './sorter.ts';

test.each(sampleByEffort([30_000, Infinity, 1200], 1))(
  'keys of any length sort stably in %d bytes, and leave no file',
  async (bytesMax) => {
    const env = makeSimEnv(1);
    const { prng } = env;
    await env.run(async () => {
      const sorter = new Sorter(env, TimeSlice.urgent(env));
      const entries = Array.from({ length: 4000 }, (_, n) => ({
        key: Uint8Array.from({ length: prng.pick([prng.below(12), 9, n % 300]) }, () =>
          n % 3 === 0 ? prng.below(256) : prng.pick([0, 0, 0, 0, 0, 255]),
        ),
        value: Uint8Array.of(n >> 8, n),
      }));
      for (const { key, value } of entries) {
        sorter.add(key, value);
        if (sorter.bytes > bytesMax) await sorter.spill();
      }
      const sorted: KvEntry[] = [];
      for await (const block of sorter.sorted()) entriesOfBlock(block, sorted);
      const show = ({ key, value }: KvEntry): string => `${toHex(key)} ${toHex(value)}`;
      expect(sorted.map(show)).toEqual(
        entries.sort((a, b) => compareBytes(a.key, b.key)).map(show),
      );
      await sorter.close();
      expect(env.disk.files()).toEqual([]);
    });
  },
);

test('with a cipher, the files do not show the entries', () => {
  const env = makeSimEnv(1);
  const invert = (bytes: Uint8Array): Uint8Array => bytes.map((byte) => ~byte);
  return env.run(async () => {
    const temporaryCipher = { encrypt: invert, decrypt: invert };
    const sorter = new Sorter(
      { disk: env.disk, random: env.random, temporaryCipher },
      TimeSlice.urgent(env),
    );
    sorter.add(Uint8Array.of(1), Buffer.from('secret'));
    await sorter.spill();
    expect(
      env.disk.files().map(({ path }) => Buffer.from(env.disk.peek(path)).includes('secret')),
    ).toEqual([false]);
    const sorted: KvEntry[] = [];
    for await (const block of sorter.sorted()) entriesOfBlock(block, sorted);
    expect(sorted.map(({ value }) => String(Buffer.from(value)))).toEqual(['secret']);
    await sorter.close();
  });
});
