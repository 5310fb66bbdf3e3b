import type { ThemisError } from '@themisdb/base';
import type { GoodbyeReason } from '../wire/faults.ts';

/**
 * Carries frames between two channel ends after the hello. Frames of one call and direction keep
 * their order. `operation` and `value` are used by some frame types only (wire/frame.ts); `value`
 * is a deadline or a credit.
 */
export interface FrameLink {
  send(
    type: number,
    flags: number,
    callId: number,
    operation: number,
    value: number,
    body: Uint8Array,
  ): void;
  /** Requests that the next frame be sent immediately, instead of at the end of the event loop turn. */
  hurry?(): void;
  /** Bytes waiting to be sent. */
  readonly bufferedBytes: number;
  /**
   * Sends a goodbye frame with the reason, and closes the link. `FrameSink.closed` is called in a later
   * event loop turn.
   */
  close(reason: GoodbyeReason, text: string): void;
}

/** Receives the frames of a link. If `frame` throws `FrameFault`, the link closes with its reason. */
export interface FrameSink {
  frame(
    type: number,
    flags: number,
    callId: number,
    operation: number,
    value: number,
    body: Uint8Array,
  ): void;
  /** Called once, after the last frame. If `isPeerDrained`, the peer never started the pending calls. */
  closed(error: ThemisError | undefined, isPeerDrained: boolean): void;
}
