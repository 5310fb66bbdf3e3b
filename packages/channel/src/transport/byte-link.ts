import {
  emptyBytes,
  type Env,
  type NetworkConnection,
  type ThemisError,
  type TimerHandle,
} from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import type { ChannelLimits } from '../limits.ts';
import { FrameDecoder, readU16, readU32 } from '../wire/decoder.ts';
import { FrameFault, isOrderly, protocolError, type GoodbyeReason } from '../wire/faults.ts';
import { fixedBytesOf, frameFlags, frameTypes } from '../wire/frame.ts';
import { decodeGoodbye, encodeGoodbye } from '../wire/goodbye.ts';
import { decodeHello, encodeHello, helloBytesMax, type Hello } from '../wire/hello.ts';
import { FrameWriter } from './frame-writer.ts';
import { KeepAlive } from './keep-alive.ts';
import type { FrameLink, FrameSink } from './link.ts';
import { MessageAssembly } from './message-assembly.ts';

// Time for the goodbye to get through before the connection is destroyed.
const lingerMs = 1_000;
const pongsBytesMax = 65_536;

export interface ByteLinkOptions {
  readonly env: Pick<Env, 'timers'>;
  readonly limits: ChannelLimits;
  readonly hello: Hello;
  /** Creates the sink when the peer's hello has arrived; throws `FrameFault` to refuse the peer. */
  readonly welcome: (hello: Hello, link: FrameLink) => FrameSink;
  /** Called instead of `FrameSink.closed` when there is no sink yet. */
  readonly refused: (error: ThemisError) => void;
}

/**
 * Carries frames over a byte stream. Also handles the hello and goodbye frames, keep-alives, and the
 * fragmentation of long messages.
 */
export class ByteLink implements FrameLink {
  readonly #connection: NetworkConnection;
  readonly #options: ByteLinkOptions;
  readonly #writer: FrameWriter;
  readonly #decoder: FrameDecoder;
  readonly #assembly: MessageAssembly;
  #keepAlive: KeepAlive | undefined;
  #sink: FrameSink | undefined;
  #timer: TimerHandle | undefined;
  /** Whether a goodbye was sent or received. Incoming data is ignored from then on. */
  #isClosing = false;
  #isPeerDrained = false;
  /** Why the link closes; undefined for an orderly close. */
  #reason: ThemisError | undefined;

  constructor(connection: NetworkConnection, options: ByteLinkOptions) {
    const { env, limits } = options;
    this.#connection = connection;
    this.#options = options;
    this.#writer = new FrameWriter(connection, helloBytesMax, (flush) => env.timers.defer(flush));
    this.#decoder = new FrameDecoder(helloBytesMax, (type, flags, callId, body) =>
      this.#frame(type, flags, callId, body),
    );
    this.#assembly = new MessageAssembly(limits.messageBytesMax);
    this.#writer.send(frameTypes.hello, 0, 0, 0, 0, encodeHello(options.hello));
    this.#timer = env.timers.after(limits.helloTimeoutMs, () =>
      this.close('hello-timeout', `no hello within ${limits.helloTimeoutMs} ms`),
    );
    connection.start({
      data: (bytes) => this.#data(bytes),
      drain: () => this.#writer.drained(),
      close: (error) => this.#closed(error),
    });
  }

  get bufferedBytes(): number {
    return this.#writer.bufferedBytes;
  }

  send(
    type: number,
    flags: number,
    callId: number,
    operation: number,
    value: number,
    body: Uint8Array,
  ): void {
    if (!this.#isClosing) this.#writer.send(type, flags, callId, operation, value, body);
  }

  hurry(): void {
    if (!this.#isClosing) this.#writer.hurry();
  }

  close(reason: GoodbyeReason, text: string): void {
    if (this.#isClosing) return;
    if (!isOrderly(reason)) this.#reason = protocolError(reason, text, 'us');
    this.#writer.send(frameTypes.goodbye, 0, 0, 0, 0, encodeGoodbye(reason, text));
    this.#isClosing = true;
    this.#writer.flush();
    this.#end();
  }

  #end(): void {
    this.#connection.end();
    this.#keepAlive?.stop();
    this.#timer?.cancel();
    this.#timer = this.#options.env.timers.after(lingerMs, () => this.#connection.destroy());
  }

  #data(bytes: Uint8Array): void {
    if (this.#isClosing) return;
    this.#keepAlive?.heard();
    try {
      this.#decoder.push(bytes);
    } catch (error) {
      if (!(error instanceof FrameFault)) throw error;
      this.close(error.reason, error.message);
    }
  }

  #frame(type: number, flags: number, callId: number, body: Uint8Array): void {
    // The bytes received together with the last frame may hold more frames. They are ignored.
    if (this.#isClosing) return;
    if ((flags & ~(frameFlags.end | frameFlags.more)) !== 0) {
      throw new FrameFault('bad-frame', `unknown flags ${flags}`);
    }
    if (this.#sink === undefined) return this.#beforeHello(type, body);
    switch (type) {
      case frameTypes.hello:
        throw new FrameFault('out-of-place', 'a second hello');
      case frameTypes.goodbye:
        return this.#goodbye(body);
      case frameTypes.ping:
        return this.#pong();
      case frameTypes.pong:
        return;
      case frameTypes.continuation:
        if (this.#assembly.addPart(flags, callId, body)) this.#assembled();
        return;
      default:
        if ((flags & frameFlags.more) === 0) return this.#deliver(type, flags, callId, body);
        return this.#assembly.begin(type, flags, callId, body);
    }
  }

  /**
   * Replies to a ping, unless a lot of data is already queued for the peer. The queued data will show the
   * peer that this side is alive. Skipping the reply also keeps a peer that pings without reading from
   * exhausting this side's memory.
   */
  #pong(): void {
    if (this.#writer.bufferedBytes > pongsBytesMax) return;
    this.#writer.send(frameTypes.pong, 0, 0, 0, 0, emptyBytes);
  }

  #assembled(): void {
    const { type, flags, callId, body } = this.#assembly.take();
    this.#deliver(type, flags, callId, body);
  }

  #deliver(type: number, flags: number, callId: number, body: Uint8Array): void {
    const fixed = fixedBytesOf(type);
    if (body.length < fixed) throw new FrameFault('bad-frame', `frame ${type} is truncated`);
    if (fixed === 0) return this.#sink!.frame(type, flags, callId, 0, 0, body);
    const operation = fixed === 4 ? 0 : readU16(body, 0);
    const value = fixed === 2 ? 0 : readU32(body, fixed - 4);
    const rest = new Uint8Array(body.buffer, body.byteOffset + fixed, body.length - fixed);
    this.#sink!.frame(type, flags, callId, operation, value, rest);
  }

  #beforeHello(type: number, body: Uint8Array): void {
    if (type === frameTypes.goodbye) return this.#goodbye(body);
    if (type !== frameTypes.hello) {
      throw new FrameFault('out-of-place', `frame ${type} before the hello`);
    }
    const { env, limits, welcome } = this.#options;
    const hello = decodeHello(body, this.#options.hello);
    this.#sink = welcome(hello, this);
    this.#timer?.cancel();
    this.#decoder.setBodyBytesMax(limits.frameBytesMax);
    this.#writer.setBodyBytesMax(Math.min(limits.frameBytesMax, hello.frameBytesMax));
    this.#keepAlive = new KeepAlive(
      env.timers,
      limits.deadAfterMs,
      () => this.#writer.send(frameTypes.ping, 0, 0, 0, 0, emptyBytes),
      () => this.#giveUp(`no data received for ${limits.deadAfterMs} ms`),
    );
  }

  #giveUp(why: string): void {
    this.#reason = connectionFailed(this.#connection, why);
    this.#connection.destroy();
  }

  #goodbye(body: Uint8Array): void {
    const { reason, text } = decodeGoodbye(body);
    if (!isOrderly(reason)) this.#reason = protocolError(reason, text, 'peer');
    this.#isPeerDrained = reason === 'drained';
    this.#isClosing = true;
    this.#end();
  }

  #closed(error: ThemisError | undefined): void {
    const hadGoodbye = this.#isClosing;
    this.#isClosing = true;
    this.#keepAlive?.stop();
    this.#timer?.cancel();
    const why = (): ThemisError =>
      error ?? connectionFailed(this.#connection, 'the connection ended without a goodbye');
    const reason = this.#reason ?? (hadGoodbye ? undefined : why());
    if (this.#sink !== undefined) this.#sink.closed(reason, this.#isPeerDrained);
    else
      this.#options.refused(reason ?? connectionFailed(this.#connection, 'the other side closed'));
  }
}

function connectionFailed(connection: NetworkConnection, why: string): ThemisError {
  const { remoteAddress } = connection;
  return themisError('CONNECTION_FAILED', {
    message: `${remoteAddress}: ${why}`,
    details: { remoteAddress },
  });
}
