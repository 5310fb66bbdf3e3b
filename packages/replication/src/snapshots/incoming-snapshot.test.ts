import { describeRun, entriesOfBlock, readRun, type KvEntry, type PackedRun } from '@themisdb/kv';
import { expect, test } from 'vitest';
import { makeSimEnv } from '@themisdb/testing';
import { votersOnly } from '../contract/conf-state.ts';
import type { RaftTransport } from '../contract/contract.ts';
import { IncomingSnapshot, isSnapshotIntact, readSnapshotFile } from './incoming-snapshot.ts';
import { encodeChunk, encodeEnd, encodeHead } from './snapshot-chunks.ts';
import { sentRun } from '../testing/sent-run.ts';

const confState = votersOnly([1]);
const entries = [1, 2, 3, 4].map((n) => {
  return { key: Uint8Array.of(n), value: new Uint8Array(600).fill(n) };
});

/** The runs that begin with an even key get files of their own. */
const machine = { keepsFile: ({ file }: PackedRun) => describeRun(file).first[0]! % 2 === 0 };

/** Serves one entry per chunk, starting after the requested key. */
const transport: Pick<RaftTransport, 'fetchSnapshot'> = {
  async *fetchSnapshot(_from, { after }) {
    yield encodeHead({ id: 'x', index: 7, term: 2, confState });
    for (const entry of entries)
      if (after === undefined || entry.key[0]! > after[0]!) yield encodeChunk(sentRun([entry]));
    yield encodeEnd(entries.length - (after === undefined ? 0 : after[0]! + 1));
  },
};

// Regression from the simulator: a chunk was counted before it was written. After a full disk the chunk was
// missing from the file, yet the next attempt considered the file complete.
test.each([
  { operation: 'write', code: 'DISK_FULL', nth: 4 },
  { operation: 'write', code: 'DISK_IO', nth: 2 },
  { operation: 'datasync', code: 'DISK_IO', nth: 1 },
] as const)('a fetch that failed with $code at $operation resumes without gaps', async (fault) => {
  const env = makeSimEnv(1);
  await env.run(async () => {
    const incoming = new IncomingSnapshot(env, { shard: 1, id: 'x' }, machine);
    const fetch = (): Promise<unknown> =>
      incoming.fetch(transport as RaftTransport, 2, new AbortController().signal);
    env.disk.fail(fault);
    await expect(fetch()).rejects.toMatchObject({ code: fault.code });
    await fetch();
    // Data covered by a failed sync is not durable, even if later syncs succeed.
    env.crash();
    const found: KvEntry[] = [];
    for await (const batch of readSnapshotFile(env.disk, incoming.file))
      found.push(...entriesOfBlock(readRun(batch.file)));
    expect(found).toEqual(entries);
  });
});

// Found by the simulator: the name of the new folder was never made durable.
test.each([1, 2, 3, 4, 5, 6, 7, 8])(
  'a whole snapshot outlives a power cut, seed %i',
  async (seed) => {
    const env = makeSimEnv(seed);
    await env.run(async () => {
      const incoming = new IncomingSnapshot(env, { shard: 1, id: 'x' }, machine);
      await incoming.fetch(transport as RaftTransport, 2, new AbortController().signal);
      env.crash();
      expect(await isSnapshotIntact(env.disk, incoming.file)).toBe(true);
    });
  },
);

test.each(['is gone', 'is damaged', 'is cut short'])(
  'a snapshot whose run file %s is not intact',
  (how) => {
    const env = makeSimEnv(1);
    return env.run(async () => {
      const { disk } = env;
      const incoming = new IncomingSnapshot(env, { shard: 1, id: 'x' }, machine);
      await incoming.fetch(transport, 2, new AbortController().signal);
      const { path } = disk.files().at(-1)!;
      if (how === 'is gone') await disk.remove(path);
      else if (how === 'is damaged') disk.flipBit(path, 300, 1);
      else disk.plant(path, disk.peek(path).subarray(0, 300));
      expect(await isSnapshotIntact(disk, incoming.file)).toBe(false);
    });
  },
);

test.each([3, 5])('a snapshot of four entries that claims to have %i is incomplete', (count) => {
  const env = makeSimEnv(2);
  const lying: Pick<RaftTransport, 'fetchSnapshot'> = {
    async *fetchSnapshot() {
      yield encodeHead({ id: 'x', index: 7, term: 2, confState });
      yield encodeChunk(sentRun(entries));
      yield encodeEnd(count);
    },
  };
  return env.run(async () => {
    const incoming = new IncomingSnapshot(env, { shard: 1, id: 'x' }, machine);
    const { signal } = new AbortController();
    await expect(incoming.fetch(lying as RaftTransport, 2, signal)).rejects.toMatchObject({
      code: 'DATA_CORRUPT',
      message: `snapshot x has 4 of ${count} entries`,
    });
    expect(await isSnapshotIntact(env.disk, incoming.file)).toBe(false);
  });
});

test.each([
  {
    how: 'is out of order',
    chunks: () => [encodeChunk(sentRun([entries[1]!])), encodeChunk(sentRun([entries[0]!]))],
  },
  {
    how: 'is out of order',
    chunks: () => [encodeChunk(sentRun([entries[0]!])), encodeChunk(sentRun([entries[0]!]))],
  },
  {
    how: 'became y',
    chunks: () => [
      encodeChunk(sentRun(entries)),
      encodeHead({ id: 'y', index: 8, term: 2, confState }),
    ],
  },
])('a snapshot that $how is not taken', ({ how, chunks }) => {
  const env = makeSimEnv(2);
  const wrong: Pick<RaftTransport, 'fetchSnapshot'> = {
    async *fetchSnapshot() {
      yield encodeHead({ id: 'x', index: 7, term: 2, confState });
      yield* chunks();
      yield encodeEnd(how === 'became y' ? 4 : 2);
    },
  };
  return env.run(async () => {
    const incoming = new IncomingSnapshot(env, { shard: 1, id: 'x' }, machine);
    const { signal } = new AbortController();
    await expect(incoming.fetch(wrong as RaftTransport, 2, signal)).rejects.toMatchObject({
      code: 'DATA_CORRUPT',
      message: `snapshot x ${how}`,
    });
  });
});
