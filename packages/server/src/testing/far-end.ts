import { once } from 'node:events';
import { utf8Encode } from '@themisdb/base';
import type { CallContext, ChannelHandlers, ChannelOptions, ShardChannel } from '@themisdb/channel';
import { themisError } from '@themisdb/protocol';

/** The events that the remote end has observed. The call `seen` returns them as JSON. */
export interface Seen {
  /** The error codes with which handlers were aborted. */
  readonly aborted: string[];
  readonly notes: number[];
  chunksMade: number;
  streamsLeft: number;
}

export const farCallsMax = 8;
export const farDeathCode = 3;

/** The handlers and limits of the remote channel end in `runFarEndTests`. */
export function farEnd(channel: () => ShardChannel): Omit<ChannelOptions, 'env'> {
  const seen: Seen = { aborted: [], notes: [], chunksMade: 0, streamsLeft: 0 };
  return {
    identity: { nodeId: 2, clusterId: 'test', role: 'far' },
    handlers: handlersOf(seen, channel),
    limits: { callsMax: farCallsMax, helloTimeoutMs: 600_000, deadAfterMs: 600_000 },
  };
}

function handlersOf(seen: Seen, channel: () => ShardChannel): ChannelHandlers {
  return {
    call: {
      reverse: (body) => body.slice().reverse(),
      seen: () => utf8Encode(JSON.stringify(seen)),
      askBack: (body) => channel().call('double', body),
      refuse() {
        throw themisError('DISK_FULL', { message: 'no space', details: { free: 0 } });
      },
      broken() {
        throw new TypeError('secret of the row');
      },
      async hang(_, { signal }: CallContext) {
        if (!signal.aborted) await once(signal, 'abort');
        seen.aborted.push((signal.reason as { code: string }).code);
        throw signal.reason;
      },
      die: () => process.exit(farDeathCode),
    },
    stream: {
      async *count(body) {
        for (let i = 0; i < body[0]!; i++) yield new Uint8Array(10_000).fill(i);
      },
      async *endless() {
        try {
          for (;;) {
            seen.chunksMade++;
            yield new Uint8Array(10_000);
          }
        } finally {
          seen.streamsLeft++;
        }
      },
    },
    duplex: { echo: async (head, chunks) => ({ head, chunks }) },
    message: { note: (body) => void seen.notes.push(body[0]!) },
  };
}
