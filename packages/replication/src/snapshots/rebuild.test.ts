import { expect, test } from 'vitest';
import { themisError } from '@themisdb/protocol';
import { makeSimEnv, type SimEnv } from '@themisdb/testing';
import { votersOnly } from '../contract/conf-state.ts';
import type { RaftTransport } from '../contract/contract.ts';
import { fetchState } from './rebuild.ts';
import type { ReplicaLog } from '../log/replica-log.ts';
import { encodeChunk, encodeEnd, encodeHead } from './snapshot-chunks.ts';
import type { PendingInstall, ReplicaState } from '../log/state-record.ts';
import { sentRun } from '../testing/sent-run.ts';

const confState = votersOnly([1, 2, 3]);

/**
 * Rebuilds replica 1, whose log starts after entry 7, from peers with the given applied indexes or no
 * snapshot.
 */
async function rebuild(
  indexes: ReadonlyMap<number, number>,
  env: SimEnv = makeSimEnv(1),
): Promise<{ readonly installing: PendingInstall | undefined; readonly asked: readonly number[] }> {
  const asked: number[] = [];
  let installing: PendingInstall | undefined;
  const transport: Pick<RaftTransport, 'fetchSnapshot'> = {
    async *fetchSnapshot(from, request) {
      asked.push(from);
      expect(request).toEqual({ shard: 1, id: undefined, after: undefined });
      const index = indexes.get(from);
      if (index === undefined) throw themisError('SNAPSHOT_GONE', { message: 'planted' });
      yield encodeHead({ id: `of ${from}`, index, term: 2, confState });
      yield encodeChunk(sentRun([{ key: Uint8Array.of(from), value: Uint8Array.of(index) }]));
      yield encodeEnd(1);
    },
  };
  const log = {
    snapshotIndexMin: 7,
    saveState: async (change: Partial<ReplicaState>) => void (installing = change.installing),
  };
  await env.run(() =>
    fetchState({
      env,
      log: log as unknown as ReplicaLog,
      shard: 1,
      transport: transport as RaftTransport,
      sources: [2, 3],
    }),
  );
  return { installing, asked };
}

test('the first snapshot that the log can continue from is used', async () => {
  const { installing, asked } = await rebuild(new Map([[3, 7]]));
  expect(asked).toEqual([2, 3]);
  expect(installing).toEqual({ index: 7, term: 2, confState, file: 'snapshots/1-rebuild' });
});

test('a snapshot older than the start of the log is rejected', async () => {
  const indexes = new Map([
    [2, 6],
    [3, 9],
  ]);
  const { installing, asked } = await rebuild(indexes);
  expect(asked).toEqual([2, 3]);
  expect(installing?.index).toBe(9);
});

test('a local disk failure is not treated as a peer failure', async () => {
  const env = makeSimEnv(2);
  env.disk.fail({ operation: 'datasync', code: 'DISK_IO', nth: 1 });
  await expect(rebuild(new Map([[2, 9]]), env)).rejects.toMatchObject({ code: 'DISK_IO' });
});
