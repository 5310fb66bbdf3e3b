import { setTimeout as sleep } from 'node:timers/promises';
import { emptyBytes, utf8Decode } from '@themisdb/base';
import type { ChannelHandlers, ShardChannel } from '@themisdb/channel';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { until } from '@themisdb/testing/until';
import { farCallsMax, farDeathCode, type Seen } from './far-end.ts';

export interface Near {
  readonly channel: ShardChannel;
  /** The exit code of the remote process. */
  readonly ended: Promise<number>;
}

/** Long timeouts, so that the tests detect a dead peer through the transport and not through silence. */
export const patientLimits = { helloTimeoutMs: 600_000, deadAfterMs: 600_000 } as const;

/** Tests the channel contract against handlers in another process. */
export function runFarEndTests(
  name: string,
  open: (handlers: ChannelHandlers) => Promise<Near>,
): void {
  describe(`a channel to ${name}`, () => {
    const handlers: ChannelHandlers = {
      call: { double: (body) => body.map((byte) => 2 * byte) },
    };
    let near: Near;
    beforeAll(async () => {
      near = await open(handlers);
    });
    afterAll(() => near.channel.close());

    async function seen(): Promise<Seen> {
      const body = await near.channel.call('seen', emptyBytes);
      return JSON.parse(utf8Decode(body)) as Seen;
    }

    test('serves calls and streams in both directions', async () => {
      const { channel } = near;
      expect(channel.peer).toEqual({ nodeId: 2, clusterId: 'test', role: 'far' });
      const body = Uint8Array.from({ length: 3_000_000 }, (_, i) => i % 251);
      const response = await channel.call('reverse', body);
      expect(Buffer.compare(response, body.slice().reverse())).toBe(0);
      let total = 0;
      for await (const chunk of channel.stream('count', Uint8Array.of(100))) total += chunk.length;
      expect(total).toBe(1_000_000);
      const parts = Array.from({ length: 30 }, (_, n) => body.subarray(n, n + 50_000 * (n % 3)));
      const { head, chunks } = await channel.duplex('echo', Uint8Array.of(7), give(parts));
      expect(head).toEqual(Uint8Array.of(7));
      let at = 0;
      for await (const chunk of chunks) expect(Buffer.compare(chunk, parts[at++]!)).toBe(0);
      expect(at).toBe(parts.length);
    });

    test('can call back before it responds, and receives messages in order', async () => {
      const { channel } = near;
      expect(await channel.call('askBack', Uint8Array.of(21))).toEqual(Uint8Array.of(42));
      for (let n = 0; n < 50; n++) expect(channel.send('note', Uint8Array.of(n))).toBe(true);
      const { notes } = await until(seen, (now) => now.notes.length === 50);
      expect(notes).toEqual(Array.from({ length: 50 }, (_, n) => n));
    });

    test('passes errors through, but hides the details of a bug', async () => {
      const { channel } = near;
      const full = { code: 'DISK_FULL', message: 'no space', details: { free: 0 } };
      await expect(channel.call('refuse', emptyBytes)).rejects.toMatchObject(full);
      const error = await channel.call('broken', emptyBytes).catch((reason: unknown) => reason);
      expect(error).toMatchObject({ code: 'INTERNAL' });
      expect((error as Error).message).not.toContain('secret');
      const missing = { code: 'NOT_IMPLEMENTED' };
      await expect(channel.call('other', emptyBytes)).rejects.toMatchObject(missing);
    });

    test('aborts a handler when its call is cancelled or times out', async () => {
      const { channel } = near;
      const leaving = new AbortController();
      const { signal } = leaving;
      const cancelled = channel.call('hang', emptyBytes, { signal });
      leaving.abort(new Error('enough'));
      await expect(cancelled).rejects.toThrow('enough');
      await until(seen, ({ aborted }) => aborted.length === 1);
      const late = channel.call('hang', emptyBytes, { deadlineMs: 20 });
      await expect(late).rejects.toMatchObject({ code: 'REQUEST_TIMEOUT' });
      const { aborted } = await until(seen, (now) => now.aborted.length === 2);
      expect(aborted[0]).toBe('REQUEST_CANCELLED');
      expect(['REQUEST_CANCELLED', 'REQUEST_TIMEOUT']).toContain(aborted[1]);
    });

    test('applies backpressure to a stream, and ends it when the reader stops', async () => {
      const iterator = near.channel.stream('endless', emptyBytes)[Symbol.asyncIterator]();
      await iterator.next();
      // The producer fills one 256 KiB window and then waits for the reader.
      await until(seen, ({ chunksMade }) => chunksMade > 20);
      await sleep(50);
      expect((await seen()).chunksMade).toBeLessThan(40);
      for (let n = 0; n < 60; n++) await iterator.next();
      expect((await seen()).streamsLeft).toBe(0);
      await iterator.return!();
      await until(seen, ({ streamsLeft }) => streamsLeft === 1);
    });

    test('receives no more concurrent calls than it announced', async () => {
      const { channel } = near;
      const leaving = new AbortController();
      const { signal } = leaving;
      const calls = Array.from({ length: farCallsMax }, () =>
        channel.call('hang', emptyBytes, { signal }),
      );
      for (const call of calls) call.catch(() => {});
      const refusal = { code: 'TOO_MANY_REQUESTS' };
      await expect(channel.call('hang', emptyBytes)).rejects.toMatchObject(refusal);
      leaving.abort(new Error('enough'));
      await Promise.allSettled(calls);
      await until(
        () => channel.stats(),
        ({ callsOut }) => callsOut === 0,
      );
      expect(await channel.call('reverse', Uint8Array.of(1, 2))).toEqual(Uint8Array.of(2, 1));
    });

    test('exits after a graceful close', async () => {
      await near.channel.close();
      expect(await near.ended).toBe(0);
    });

    test('breaks when the other side dies', async () => {
      const { channel, ended } = await open({});
      const lost = (sent: boolean): object => ({ code: 'CONNECTION_FAILED', details: { sent } });
      await expect(channel.call('die', emptyBytes)).rejects.toMatchObject(lost(true));
      expect(await ended).toBe(farDeathCode);
      await expect(channel.call('reverse', emptyBytes)).rejects.toMatchObject(lost(false));
    });
  });
}

async function* give(parts: readonly Uint8Array[]): AsyncGenerator<Uint8Array> {
  for (const part of parts) yield part;
}
