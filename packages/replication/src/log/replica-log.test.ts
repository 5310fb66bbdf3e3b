import { makeSimEnv, type SimEnv } from '@themisdb/testing';
import { blockOf, RunWriter } from '@themisdb/kv';
import { themisError } from '@themisdb/protocol';
import { CommandWriter } from '@themisdb/storage/format';
import { openWal, type Wal } from '@themisdb/wal';
import type { Entry } from '@themisdb/raft';
import { expect, test } from 'vitest';
import { votersOnly } from '../contract/conf-state.ts';
import { LogReader } from './log-reader.ts';
import { logGroupsOf, ReplicaLog } from './replica-log.ts';
import { isSideloadable, SideloadedRuns } from './sideloaded-runs.ts';

const confState = votersOnly([1, 2, 3]);
const peer = { nodeId: 2, incarnation: 5 };
const stateGroup = (1 | 0x8000_0000) >>> 0;

async function openLog(
  env: SimEnv,
  wal: Wal,
  options: { readonly nodeId?: number; readonly applied?: number } = {},
): Promise<ReplicaLog> {
  return ReplicaLog.open({
    env,
    wal,
    sideloaded: await SideloadedRuns.open({
      env,
      folder: 'wal',
      shard: 1,
      copies: undefined,
      watch: (write) => write,
    }),
    logged: await new LogReader(wal).read(logGroupsOf(1)),
    shard: 1,
    nodeId: options.nodeId ?? 1,
    firstReplicaId: 1,
    applied: () => ({ index: options.applied ?? 0, term: 1, timestamp: 0n }),
    confState: () => confState,
    isRebuilding: false,
    snapshot: () => undefined,
  });
}

/** Opens a log whose state records fail with DISK_FULL whenever `isFull` returns true. */
async function withFullDisk(
  isFull: (index: number) => boolean,
  body: (log: ReplicaLog, env: SimEnv) => Promise<void>,
): Promise<{ before: ReplicaLog; after: ReplicaLog }> {
  const env = makeSimEnv(3);
  return env.run(async () => {
    const wal = await openWal(env, { directory: 'wal', segmentBytes: 64 * 1024 });
    const append = wal.append.bind(wal);
    wal.append = async (records) => {
      const { group, index } = records[0]!;
      if (group === stateGroup && isFull(index))
        throw themisError('DISK_FULL', { message: 'planted' });
      return append(records);
    };
    const before = await openLog(env, wal);
    await body(before, env);
    env.crash();
    const again = await openWal(env, { directory: 'wal', segmentBytes: 64 * 1024 });
    return { before, after: await openLog(env, again) };
  });
}

test('an empty log keeps its highest commit index, and refuses an engine that is behind it', async () => {
  const env = makeSimEnv(3);
  await env.run(async () => {
    const wal = await openWal(env, { directory: 'wal', segmentBytes: 64 * 1024 });
    const log = await openLog(env, wal, { applied: 9 });
    await Promise.all([log.saveCommitted(9), log.saveCommitted(8)]);
    await expect(openLog(env, wal, { applied: 8 })).rejects.toMatchObject({ code: 'LOG_CORRUPT' });
    expect((await openLog(env, wal, { applied: 9 })).state.changedAt).toBe(9);
  });
});

test('old state records are kept while a newer one waits for space', async () => {
  const isFull = (index: number): boolean => index > 64;
  const { before, after } = await withFullDisk(isFull, async (log, env) => {
    for (let term = 1; term <= 62; term++) await append(log, [], { term, vote: 1 });
    const last = append(log, [], { term: 63, vote: 2 });
    void log.saveState({ peers: new Map([[2, peer]]) }).catch(() => undefined);
    await last;
    await env.timers.sleep(50);
  });
  expect(after.state).toMatchObject({ incarnation: before.state.incarnation, term: 63, vote: 2 });
});

test('a state record that waited for space is not written after a later vote', async () => {
  let refused = 0;
  const isFull = (index: number): boolean => index === 2 && refused++ === 0;
  const { after } = await withFullDisk(isFull, async (log) => {
    const waiting = log.saveState({ peers: new Map([[2, peer]]) });
    await append(log, [], { term: 7, vote: 3 });
    await waiting;
  });
  expect(after.state).toMatchObject({ term: 7, vote: 3 });
  expect(after.state.peers.get(2)).toEqual(peer);
});

test.each([
  { nodeId: 2, applied: 2, code: 'CONFIG_INVALID' },
  // The log holds 3 to 5.
  { nodeId: 1, applied: 1, code: 'LOG_CORRUPT' },
  { nodeId: 1, applied: 6, code: 'LOG_CORRUPT' },
  { nodeId: 1, applied: 2, code: undefined },
  { nodeId: 1, applied: 5, code: undefined },
])('a log that belongs to another node or state is not opened: $code', (wanted) => {
  const env = makeSimEnv(4);
  return env.run(async () => {
    const wal = await openWal(env, { directory: 'wal', segmentBytes: 64 * 1024 });
    const log = await openLog(env, wal);
    const entries = [1, 2, 3, 4, 5].map((index) => {
      return { index, term: 1, type: undefined, data: undefined };
    });
    await append(log, [entries], { term: 1, vote: 1 });
    await log.truncateBefore(3);
    const again = openLog(env, wal, wanted);
    if (wanted.code === undefined) expect((await again).lastIndex()).toBe(5);
    else await expect(again).rejects.toMatchObject({ code: wanted.code });
  });
});

function append(
  log: ReplicaLog,
  runs: Parameters<ReplicaLog['append']>[0],
  hardState: { term: number; vote: number },
): Promise<void> {
  return new Promise((resolve, reject) =>
    log.append(runs, hardState, (error) =>
      error === undefined ? resolve() : reject(error as Error),
    ),
  );
}

function entryWithRun(index: number, term: number): Entry {
  const run = new RunWriter(false);
  run.addBlock(blockOf([{ key: Uint8Array.of(index), value: new Uint8Array(5000).fill(term) }]), 0);
  const command = new CommandWriter(1n, 0);
  command.write({ type: 'ingest', region: Uint8Array.of(1), file: run.finish() });
  return { index, term, type: undefined, data: command.finish().payload };
}

test('sideloaded entries survive a crash, and reach a lagging peer unless they are damaged', () => {
  const env = makeSimEnv(3);
  const open = async (): Promise<ReplicaLog> =>
    openLog(env, await openWal(env, { directory: 'wal', segmentBytes: 64 * 1024 }));
  const entries = [entryWithRun(1, 1), entryWithRun(2, 2), entryWithRun(3, 2)];
  return env.run(async () => {
    await append(await open(), [[entries[0]!, entryWithRun(2, 1)], entries.slice(1)], {
      term: 2,
      vote: 1,
    });
    env.crash();
    const log = await open();
    expect(log.entries(1, 4, Infinity)).toEqual(entries);

    env.disk.flipBit(log.runFileOf(entries[2]!)!, 100, 1);
    log.cache.shrink(3, 0, (previous, entry) => log.backlog.push(previous, entry));
    expect(log.entries(2, 4, Infinity)).toEqual([]);
    await env.timers.sleep(100);
    expect(log.entries(2, 4, Infinity)).toEqual([entries[1]]);
    await env.timers.sleep(100);
    expect(log.entries(3, 4, Infinity)).toBe('compacted');

    await log.truncateBefore(3);
    expect((await env.disk.list('wal')).filter((name) => name.endsWith('.entry'))).toEqual([
      '1-3-2.entry',
    ]);
    await env.disk.remove('wal/1-3-2.entry');
    await env.disk.syncDirectory('wal');
    env.crash();
    const again = await openWal(env, { directory: 'wal', segmentBytes: 64 * 1024 });
    const reopened = await openLog(env, again, { applied: 2 });
    const [marked] = reopened.entries(3, 4, Infinity) as Entry[];
    expect(marked!.data).toHaveLength(entries[2]!.data!.length);
    expect(isSideloadable(marked!.data!)).toBe(false);
  });
});
