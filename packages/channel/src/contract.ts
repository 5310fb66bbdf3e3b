import { type Abortable, type ThemisError } from '@themisdb/base';

/**
 * A connection between two parts of the system that call each other: threads of one process, or nodes.
 * Both sides are equal: each may call what the other serves. The contract is the same within a thread,
 * between threads and over the network, so that moving a part elsewhere only changes one constructor.
 *
 * - **Operations** have a name and a kind (call, stream, duplex, message). The serving side fixes them when
 *   the channel opens. Calling an operation that the other side does not serve fails at once with
 *   `NOT_IMPLEMENTED`.
 * - **Order**: messages and requests whose body fits into one frame arrive in the order they were sent.
 *   Larger ones may be overtaken, so that they do not hold up the rest. Answers arrive in any order. The
 *   chunks of one stream keep their order and boundaries.
 * - **Ownership**: the caller must not change bytes after passing them in (small ones are copied, large
 *   ones are not). Received bytes belong to the receiver, but may be views of a larger buffer: copy small
 *   parts that are kept for long. Within one thread, bytes are never copied.
 * - **Deadlines** are sent as time left, so that clocks need not agree. When one passes, the caller gets
 *   `REQUEST_TIMEOUT` and the handler's signal aborts. The deadline of a stream covers the whole stream.
 * - **Cancellation**: when the caller's signal aborts, the call rejects with the signal's reason and the
 *   handler's signal aborts with `REQUEST_CANCELLED`. Leaving a stream early also cancels it.
 * - **Errors**: a ThemisError thrown by a handler arrives with code, message, details and retryability.
 *   Anything else it throws is a defect: it is logged by the serving side and arrives as `INTERNAL`, without
 *   its message or stack. When the connection breaks, calls reject with `CONNECTION_FAILED`. If
 *   `details.sent` is false, the other side never saw the request; if it is true, the outcome is unknown.
 *   `TOO_MANY_REQUESTS` means that a limit on calls or buffered bytes was reached and the request was not
 *   begun, `BODY_TOO_LARGE` that a body or chunk exceeds `messageBytesMax`.
 * - No call re-enters its caller: handlers run on a later turn than the call that reaches them.
 */
export interface ShardChannel {
  /** The identity claimed by the other side. It is only as trustworthy as the connection. */
  readonly peer: PeerIdentity;
  readonly isOpen: boolean;
  call(operation: string, body: Uint8Array, options?: CallOptions): Promise<Uint8Array>;
  /**
   * A request answered by chunks. It starts when it is first read and can be read once. The other
   * side sends at most `windowBytes` and one chunk ahead of the reader. Leaving the loop cancels
   * the request.
   */
  stream(operation: string, body: Uint8Array, options?: CallOptions): AsyncIterable<Uint8Array>;
  /**
   * A request whose body is also sent in chunks. Resolves with the head of the answer, which may
   * arrive before `chunks` has been read completely. The call stays open until `answer.chunks` is
   * read to the end or left. `chunks` is not touched when the call is refused, and is closed with
   * `return` as soon as the call is over. If `chunks` throws, the call is cancelled and rejects
   * with that error.
   */
  duplex(
    operation: string,
    head: Uint8Array,
    chunks: AsyncIterable<Uint8Array>,
    options?: CallOptions,
  ): Promise<DuplexAnswer>;
  /**
   * Sends a one-way message. Returns false if it was dropped: the channel is closed, the other side
   * does not serve the operation, the body is too large, or more than `messagesBytesMax` bytes are
   * waiting to be sent. True does not guarantee delivery.
   */
  send(operation: string, body: Uint8Array): boolean;
  /**
   * Closes the channel: pending calls reject with `CONNECTION_FAILED` and the handlers' signals
   * abort.
   */
  close(): Promise<void>;
  /**
   * Calls `listener` once when the channel has closed, or soon if it already has. There is no error
   * after an orderly `close` by either side, otherwise `PROTOCOL_ERROR` or `CONNECTION_FAILED`.
   */
  onClose(listener: (error: ThemisError | undefined) => void): void;
  stats(): ChannelStats;
}

export interface CallOptions {
  /** Time allowed for the call, from now on. Default: no deadline. */
  readonly deadlineMs?: number | undefined;
  readonly signal?: Abortable | undefined;
}

export interface DuplexAnswer {
  readonly head: Uint8Array;
  readonly chunks: AsyncIterable<Uint8Array>;
}

export interface PeerIdentity {
  /** Below 2^53. */
  readonly nodeId: number;
  readonly clusterId: string;
  /** The role it connects in: `node`, `store`, … */
  readonly role: string;
  /** What its certificate limits it to. This is not part of the hello. */
  readonly capabilities?: readonly string[];
}

/** The operations one side serves, by name. A name may occur under one kind only. */
export interface ChannelHandlers {
  readonly call?: Readonly<Record<string, CallHandler>>;
  readonly stream?: Readonly<Record<string, StreamHandler>>;
  readonly duplex?: Readonly<Record<string, DuplexHandler>>;
  readonly message?: Readonly<Record<string, MessageHandler>>;
}

export type CallHandler = (
  body: Uint8Array,
  context: CallContext,
) => Uint8Array | Promise<Uint8Array>;

/** The returned chunks are read as fast as the other side accepts them, until the call is cancelled. */
export type StreamHandler = (body: Uint8Array, context: CallContext) => AsyncIterable<Uint8Array>;

/** `chunks` can be read once. Chunks left unread are dropped when the answer has ended. */
export type DuplexHandler = (
  head: Uint8Array,
  chunks: AsyncIterable<Uint8Array>,
  context: CallContext,
) => Promise<DuplexAnswer>;

/** A synchronous handler. Anything it throws is logged as a defect. */
export type MessageHandler = (body: Uint8Array, peer: PeerIdentity) => void;

export interface CallContext {
  readonly peer: PeerIdentity;
  /**
   * Aborts when the answer is no longer needed: the call was cancelled (`REQUEST_CANCELLED`), its
   * deadline has passed (`REQUEST_TIMEOUT`) or the connection broke (`CONNECTION_FAILED`). A
   * handler that keeps running still counts towards the limit of concurrent calls.
   */
  readonly signal: AbortSignal;
  /** Time left until the caller's deadline, at least 0; undefined if there is no deadline. */
  remainingMs(): number | undefined;
}

export interface ChannelStats {
  /** Calls made by this side that are not over. */
  readonly callsOut: number;
  /** Calls served by this side that are not over. */
  readonly callsIn: number;
  /** Bytes waiting to be sent. */
  readonly bufferedBytes: number;
}
