import { expect, test } from 'vitest';
import { silentLog, utf8Encode } from '@themisdb/base';
import type { Peer } from '@themisdb/channel';
import { decodeFrame, type RaftFrame } from '@themisdb/replication';
import { ChannelTransport, decodeRequest, encodeRequest } from './raft-transport.ts';

test('a request for a snapshot travels whole, or is refused', () => {
  const key = utf8Encode('k');
  for (const part of [{ id: '1-2-3' }, { id: 's', after: key }, { after: new Uint8Array(0) }]) {
    const request = { shard: 2 ** 31 - 1, ...part };
    expect(decodeRequest(encodeRequest(request))).toEqual(request);
  }
  expect(() => decodeRequest(new Uint8Array([0, 0, 0, 1, 5, 1]))).toThrow(/truncated/);
});

test('the batches of all shards for one peer share a frame, which a node heartbeat ends', () => {
  const frames: RaftFrame[] = [];
  const send = (_operation: string, body: Uint8Array): number => frames.push(decodeFrame(body));
  const peer = { channel: {}, send } as unknown as Peer;
  const transport = new ChannelTransport({ log: silentLog, peerOf: () => peer });
  const batch = { from: 1, to: 2, incarnation: 1, toIncarnation: 1, isQuiesced: false };
  const echo = { process: 0, sentMs: 0 };
  const heartbeat = { process: 1, sentMs: 1, echo, hash: 0, asksToWake: false, sharesGroup: true };
  for (const shard of [1, 2, 3]) transport.send(2, { ...batch, shard, messages: [] });
  transport.sendHeartbeat(2, heartbeat);
  for (const shard of [4, 5]) transport.send(2, { ...batch, shard, messages: [] });
  transport.flush();
  expect(frames).toMatchObject([
    { batches: [{ shard: 1 }, { shard: 2 }, { shard: 3 }], heartbeat },
    { batches: [{ shard: 4 }, { shard: 5 }], heartbeat: undefined },
  ]);
});
