import { assert } from '@themisdb/base';

/** Limits of one channel. Each side has its own; the lower of the two applies to what is sent. */
export interface ChannelLimits {
  /** Maximum body of one frame. Longer messages are split. Default 1 MiB. */
  readonly frameBytesMax: number;
  /** Maximum size of one request, response, message or chunk. Default 64 MiB. */
  readonly messageBytesMax: number;
  /** The number of bytes that the peer may send on one stream ahead of the reader. Default 256 KiB. */
  readonly windowBytes: number;
  /** Concurrent calls in one direction. Default 1,024. */
  readonly callsMax: number;
  /** One-way messages are dropped while more bytes than this wait to be sent. Default 8 MiB. */
  readonly messagesBytesMax: number;
  /**
   * New calls in both directions are refused while more bytes than this are waiting to be sent.
   * Calls from the peer are also refused while the requests being served add up to more than this.
   * A peer is disconnected if its unread data exceeds twice this limit plus the size of one message.
   * Default 64 MiB.
   */
  readonly bufferedBytesMax: number;
  /** Time within which the peer's hello must arrive. Default 5,000. */
  readonly helloTimeoutMs: number;
  /** A silent peer is pinged, and considered dead after this time. Default 4,000. */
  readonly deadAfterMs: number;
}

const KIB = 1024;

export const defaultLimits: ChannelLimits = {
  frameBytesMax: 1024 * KIB,
  messageBytesMax: 64 * 1024 * KIB,
  windowBytes: 256 * KIB,
  callsMax: 1024,
  messagesBytesMax: 8 * 1024 * KIB,
  bufferedBytesMax: 64 * 1024 * KIB,
  helloTimeoutMs: 5_000,
  deadAfterMs: 4_000,
};

export function makeLimits(given: Partial<ChannelLimits> = {}): ChannelLimits {
  const limits = { ...defaultLimits, ...given };
  for (const [name, value] of Object.entries(limits) as [string, number][]) {
    assert(Number.isInteger(value) && value > 0 && value < 2 ** 31, () => `${name}: ${value}`);
  }
  assert(limits.frameBytesMax >= 1024, 'frameBytesMax is below 1,024');
  assert(limits.messageBytesMax >= limits.frameBytesMax, 'messageBytesMax is below frameBytesMax');
  return limits;
}
