import { expect, test } from 'vitest';
import type { ProgressView, RawNode } from '@themisdb/raft';
import { makeSimEnv, type SimEnv } from '@themisdb/testing';
import type { CoreState } from './core-state.ts';
import type { OutgoingSnapshots } from '../snapshots/outgoing-snapshots.ts';
import { SentSnapshots } from './sent-snapshots.ts';
import { defaultTiming } from '../contract/timing.ts';

const timeoutMs = 2000;

/** Runs a test with one peer, node 2, as seen by the leader and the snapshot sender. */
async function withPeer(
  body: (deps: {
    readonly env: SimEnv;
    readonly sent: SentSnapshots;
    readonly failed: readonly number[];
    readonly peer: { pendingSnapshot: number; state: ProgressView['state']; isReading: boolean };
  }) => Promise<void>,
): Promise<void> {
  const env = makeSimEnv(1);
  const peer = { state: 'snapshot' as ProgressView['state'], pendingSnapshot: 7, isReading: false };
  const failed: number[] = [];
  const core = {
    status: () => ({ progress: new Map([[2, peer]]) }),
    reportSnapshot: (to: number) => void failed.push(to),
  } as unknown as RawNode;
  const sent = new SentSnapshots({
    env,
    timing: { ...defaultTiming, electionMs: timeoutMs / 2 },
    outgoing: { isRead: (index) => peer.isReading && index === 7 } as OutgoingSnapshots,
    state: { leading: { term: 1, index: 1, isReady: true } } as CoreState,
    core,
    step: (run) => run(core),
  });
  await env.run(() => body({ env, sent, failed, peer }));
}

test('a snapshot that the peer does not start reading is retried', () =>
  withPeer(async ({ env, sent, failed }) => {
    sent.sent(2, { index: 7 });
    await env.timers.sleep(timeoutMs - 1);
    expect(failed).toEqual([]);
    await env.timers.sleep(2);
    expect(failed).toEqual([2]);
  }));

test('a snapshot has not failed for as long as the peer reads', () =>
  withPeer(async ({ env, sent, failed, peer }) => {
    sent.sent(2, { index: 7 });
    peer.isReading = true;
    await env.timers.sleep(20 * timeoutMs + 1);
    expect(failed).toEqual([]);
    peer.isReading = false;
    await env.timers.sleep(timeoutMs);
    expect(failed).toEqual([2]);
  }));

test('a peer that is done has not failed', () =>
  withPeer(async ({ env, sent, failed, peer }) => {
    sent.sent(2, { index: 7 });
    peer.state = 'replicate';
    await env.timers.sleep(timeoutMs + 1);
    expect(failed).toEqual([]);
  }));

test('a newer snapshot is not abandoned with the older one', () =>
  withPeer(async ({ env, sent, failed, peer }) => {
    sent.sent(2, { index: 7 });
    await env.timers.sleep(timeoutMs / 2);
    peer.pendingSnapshot = 9;
    sent.sent(2, { index: 9 });
    await env.timers.sleep(timeoutMs / 2 + 1);
    expect(failed).toEqual([]);
    await env.timers.sleep(timeoutMs / 2);
    expect(failed).toEqual([2]);
  }));
