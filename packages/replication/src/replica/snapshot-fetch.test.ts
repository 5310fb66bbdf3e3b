import { expect, test } from 'vitest';
import { utf8Encode } from '@themisdb/base';
import type { Message, RawNode, Snapshot } from '@themisdb/raft';
import { makeSimEnv, type SimEnv } from '@themisdb/testing';
import { votersOnly } from '../contract/conf-state.ts';
import type { RaftTransport, SnapshotRequest } from '../contract/contract.ts';
import { encodeChunk, encodeEnd, encodeHead } from '../snapshots/snapshot-chunks.ts';
import { SnapshotFetch } from './snapshot-fetch.ts';
import { sentRun } from '../testing/sent-run.ts';

const confState = votersOnly([1, 2]);

interface Fetch extends SnapshotRequest {
  readonly signal: AbortSignal;
}

/** Runs a test with single-entry snapshots. The entry arrives after 10 ms, and the end marker 10 ms later. */
async function withFetch(
  body: (deps: {
    readonly env: SimEnv;
    readonly fetching: SnapshotFetch;
    readonly fetches: readonly Fetch[];
    /** The indexes of the snapshots that were passed to the core. */
    readonly told: readonly number[];
    /** Announces the snapshot at `index`. */
    readonly announce: (index: number) => void;
    /** Makes fetches fail after their entry. */
    readonly breakNext: () => void;
  }) => Promise<void>,
  keepsFiles = true,
): Promise<void> {
  const env = makeSimEnv(1);
  const fetches: Fetch[] = [];
  const told: number[] = [];
  let isBroken = false;
  const transport: Pick<RaftTransport, 'fetchSnapshot'> = {
    async *fetchSnapshot(_from, request, signal) {
      fetches.push({ ...request, signal });
      const breaks = isBroken;
      isBroken = false;
      yield encodeHead({ id: request.id!, index: Number(request.id), term: 1, confState });
      await env.timers.sleep(10, signal);
      if (request.after === undefined)
        yield encodeChunk(sentRun([{ key: Uint8Array.of(1), value: new Uint8Array(20_000) }]));
      if (breaks) throw new Error('the connection broke');
      // Data that has already arrived is still read.
      await env.timers.sleep(10);
      yield encodeEnd(request.after === undefined ? 1 : 0);
    },
  };
  const core = {
    step: ({ snapshot }: Message) => void told.push(snapshot!.metadata.index),
  } as unknown as RawNode;
  const fetching = new SnapshotFetch({
    env,
    machine: { keepsFile: () => keepsFiles } as never,
    shard: 1,
    transport: transport as RaftTransport,
    step: (run) => run(core),
  });
  const announce = (index: number): void => {
    const metadata = { index, term: 1, confState };
    const snapshot: Snapshot = { metadata, data: utf8Encode(String(index)) };
    fetching.take(2, { snapshot } as Message, snapshot);
  };
  const breakNext = (): void => void (isBroken = true);
  await env.run(() => body({ env, fetching, fetches, told, announce, breakNext }));
}

test('a snapshot announced twice is fetched once', () =>
  withFetch(async ({ env, fetches, told, announce }) => {
    announce(5);
    await env.timers.sleep(15);
    announce(5);
    expect(told).toEqual([]);
    await env.timers.sleep(1000);
    expect(told).toEqual([5]);
    announce(5);
    expect(told).toEqual([5, 5]);
    expect(fetches.length).toBe(1);
  }));

test('a newer announcement replaces the current download', () =>
  withFetch(async ({ env, fetches, told, announce }) => {
    announce(5);
    await env.timers.sleep(15);
    announce(6);
    expect(fetches.map(({ signal }) => signal.aborted)).toEqual([true]);
    await env.timers.sleep(1000);
    expect(fetches.map(({ id }) => id)).toEqual(['5', '6']);
    expect(fetches[1]!.signal.aborted).toBe(false);
    expect(told).toEqual([6]);
  }));

test('an interrupted download resumes when it is announced again', () =>
  withFetch(async ({ env, fetches, told, announce, breakNext }) => {
    breakNext();
    announce(5);
    await env.timers.sleep(1000);
    expect(told).toEqual([]);
    announce(5);
    await env.timers.sleep(1000);
    expect(fetches.map(({ after }) => after)).toEqual([undefined, Uint8Array.of(1)]);
    expect(told).toEqual([5]);
  }));

test('nothing is fetched during an installation or delivered after closing', () =>
  withFetch(async ({ env, fetching, fetches, told, announce }) => {
    await fetching.installing('4', async (keep) => {
      expect(keep).toBeUndefined();
      announce(5);
      await env.timers.sleep(1000);
    });
    expect(fetches.length).toBe(0);
    announce(5);
    await env.timers.sleep(15);
    await fetching.installing('4', async (keep) => expect(keep).toBe('snapshots/1-5'));
    fetching.close();
    expect(fetches[0]!.signal.aborted).toBe(true);
    await env.timers.sleep(1000);
    expect(told).toEqual([]);
  }));

test.for([
  { keepsFiles: true, share: 1 },
  { keepsFiles: false, share: 2 / 3 },
])('the progress leaves room for the installation only if that copies: %o', (given) =>
  withFetch(async ({ env, fetching, told, announce }) => {
    env.disk.slowDown(1000);
    announce(5);
    while (told.length === 0) await env.timers.sleep(100);
    expect(fetching.receivedShare).toBeCloseTo(given.share, 1);
  }, given.keepsFiles),
);
