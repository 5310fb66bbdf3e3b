import { seedsByEffort } from '@themisdb/testing/effort';
import { expect, test } from 'vitest';
import { hasCode, Prng } from '@themisdb/base';
import { makeMessage, type Entry, type Message, type MessageType } from '@themisdb/raft';
import { votersOnly } from '../contract/conf-state.ts';
import { decodeFrame, encodeFrame } from './message-codec.ts';
import { decodeState, encodeState, type ReplicaState } from '../log/state-record.ts';
import {
  decodeChunk,
  verifiedChunk,
  encodeChunk,
  encodeEnd,
  encodeHead,
} from '../snapshots/snapshot-chunks.ts';
import { sentRun } from '../testing/sent-run.ts';

const seeds = seedsByEffort(2, 5, 10);

function number(prng: Prng): number {
  return prng.pick([0, 1, 127, 128, prng.below(1e6), Number.MAX_SAFE_INTEGER]);
}

function bytesOrNone(prng: Prng): Uint8Array | undefined {
  return prng.chance(0.3) ? undefined : prng.bytes(prng.below(40));
}

function randomMessage(prng: Prng, from: number, to: number): Message {
  const entry = (): Entry => ({
    term: number(prng),
    index: number(prng),
    type: prng.pick([undefined, 0, 1, 2] as const),
    data: bytesOrNone(prng),
  });
  const ids = (): number[] => Array.from({ length: prng.below(4) }, () => prng.between(1, 9));
  const confState = {
    voters: ids(),
    learners: ids(),
    votersOutgoing: ids(),
    learnersNext: ids(),
    autoLeave: prng.chance(0.5),
  };
  const metadata = { index: number(prng), term: number(prng), confState };
  return makeMessage(prng.below(24) as MessageType, {
    from,
    to,
    term: number(prng),
    logTerm: number(prng),
    index: number(prng),
    commit: number(prng),
    vote: number(prng),
    rejectHint: number(prng),
    reject: prng.chance(0.5),
    context: bytesOrNone(prng),
    entries: Array.from({ length: prng.below(4) }, entry),
    snapshot: prng.chance(0.3) ? { metadata, data: bytesOrNone(prng) } : undefined,
  });
}

test.each(seeds)('a frame survives a round trip, seed %i', (seed) => {
  const prng = new Prng(seed);
  for (let round = 0; round < 100; round++) {
    const [from, to] = [number(prng), number(prng)];
    const messages = Array.from({ length: prng.below(5) }, () => randomMessage(prng, from, to));
    const batch = {
      shard: prng.u32(),
      from,
      to,
      incarnation: number(prng),
      toIncarnation: number(prng),
      isQuiesced: prng.chance(0.5),
      messages,
    };
    const heartbeat = {
      process: number(prng),
      sentMs: number(prng),
      echo: { process: number(prng), sentMs: number(prng) },
      hash: number(prng),
      asksToWake: prng.chance(0.5),
      sharesGroup: prng.chance(0.5),
    };
    const frame = {
      batches: Array.from({ length: prng.below(3) }, () => batch),
      heartbeat: prng.pick([heartbeat, undefined]),
    };
    expect(decodeFrame(encodeFrame(frame))).toEqual(frame);
  }
});

test.each(seeds)('bytes that are cut or changed give an error or a message, seed %i', (seed) => {
  const prng = new Prng(seed);
  const head = { shard: 1, from: 1, to: 2, incarnation: 2, toIncarnation: 3, isQuiesced: false };
  for (let round = 0; round < 300; round++) {
    const batch = { ...head, messages: [randomMessage(prng, 1, 2)] };
    const bytes = encodeFrame({ batches: [batch] }).slice(0, prng.below(200));
    if (bytes.length > 0) bytes[prng.below(bytes.length)]! ^= 1 << prng.below(8);
    try {
      decodeFrame(bytes);
    } catch (error) {
      expect(hasCode(error, 'PROTOCOL_ERROR')).toBe(true);
    }
  }
});

test('a state record survives a round trip', () => {
  const confState = votersOnly([1, 2]);
  const states: ReplicaState[] = [
    {
      nodeId: 1,
      replicaId: 0,
      incarnation: 2 ** 47,
      term: 0,
      vote: 0,
      installing: undefined,
      changedAt: 0,
      isDiscarded: false,
      peers: new Map(),
    },
    {
      nodeId: 3,
      replicaId: 12,
      incarnation: 7,
      term: 2 ** 40,
      vote: 3,
      installing: { index: 9, term: 8, confState, file: 'snapshots/1-ä' },
      changedAt: 77,
      isDiscarded: true,
      peers: new Map([[11, { nodeId: 1, incarnation: 2 ** 48 - 1 }]]),
    },
  ];
  for (const state of states) expect(decodeState(encodeState(state))).toEqual(state);
  expect(() => decodeState(encodeState(states[1]!).subarray(0, 12))).toThrow(
    expect.objectContaining({ code: 'LOG_CORRUPT' }),
  );
  expect(() => decodeState(Uint8Array.of(9))).toThrow(
    expect.objectContaining({ code: 'FORMAT_UNKNOWN' }),
  );
});

test('every flipped bit of a chunk is found', async () => {
  const entries = [{ key: Uint8Array.of(1, 2), value: Uint8Array.of(3) }];
  const confState = votersOnly([1]);
  const head = { id: 'x', index: 5, term: 2, confState };
  expect(decodeChunk(encodeChunk(sentRun(entries)))).toEqual({
    type: 'run',
    run: sentRun(entries),
  });
  expect(decodeChunk(encodeEnd(3))).toEqual({ type: 'end', count: 3 });
  expect(decodeChunk(encodeHead(head))).toEqual({ type: 'head', head });
  for (const chunk of [encodeChunk(sentRun(entries)), encodeEnd(3), encodeHead(head)]) {
    for (let bit = 0; bit < 8 * chunk.length; bit++) {
      const damaged = chunk.slice();
      damaged[bit >> 3]! ^= 1 << (bit & 7);
      await expect(verifiedChunk(damaged, async () => {})).rejects.toMatchObject({
        code: 'DATA_CORRUPT',
      });
    }
  }
});
