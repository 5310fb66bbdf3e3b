import type { PeerIdentity } from '../contract.ts';
import type { Deadlines } from '../deadlines.ts';
import type { ChannelLimits } from '../limits.ts';

/** The parts of the channel that a call in flight uses. */
export interface CallHost {
  readonly peer: PeerIdentity;
  readonly limits: ChannelLimits;
  /** The peer's receive window for one stream. */
  readonly peerWindowBytes: number;
  readonly deadlines: Deadlines;
  nowMs(): number;
  send(
    type: number,
    flags: number,
    callId: number,
    operation: number,
    value: number,
    body: Uint8Array,
  ): void;
  /** Throws `BODY_TOO_LARGE` if the body exceeds the channel's message limit. */
  checkSize(operation: string, body: Uint8Array): void;
  /** Called when the last frame of the call was received or sent, which frees its id. */
  over(callId: number): void;
  /** Reports an error thrown by a handler that is not a ThemisError. */
  bug(operation: string, error: unknown): void;
}
