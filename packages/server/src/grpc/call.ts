import {
  constants,
  type IncomingHttpHeaders,
  type OutgoingHttpHeaders,
  type ServerHttp2Stream,
} from 'node:http2';
import {
  create,
  fromBinary,
  toBinary,
  type DescMessage,
  type MessageInitShape,
  type MessageShape,
} from '@bufbuild/protobuf';
import { BinaryReader } from '@bufbuild/protobuf/wire';
import { isThemisError, type Env, type Holder, type Lease, type Quota } from '@themisdb/base';
import type { Principal } from '@themisdb/database';
import { themisError, type Problem } from '@themisdb/protocol';
import type { ServerConfig } from '../config/server-config.ts';
import type { AddressOf } from '../http/transport/client-address.ts';
import { clientGone } from '../http/routing/request-timeouts.ts';
import { smallBodyBytesMax } from '../http/transport/body.ts';
import type { RequestTransport } from '../http/transport/request-transport.ts';
import { trailersOf } from './status.ts';
import type { LoginBudget } from '../http/transport/login-budget.ts';
import type { OnLogin } from '../contract/on-login.ts';

/** A client's connection, and the server that it has reached. */
export interface Peer {
  readonly logins: LoginBudget;
  readonly onLogin: OnLogin | undefined;
  readonly principal: Principal | undefined;
  readonly address: string;
  readonly addressOf: AddressOf;
  readonly env: Pick<Env, 'clock' | 'timers' | 'reportBug'>;
  readonly limits: ServerConfig['limits'];
  /** The bytes of the large messages that the server is holding. */
  readonly largeMessages: Quota;
  readonly handle: (transport: RequestTransport) => Promise<void>;
  /** @throws UNAUTHENTICATED */
  readonly identify: (call: Call) => Promise<Holder | undefined>;
}

const prefixBytes = 5;
const fieldsMaxDefault = 100_000;
const ok = { 'grpc-status': 0 };
const noBytes = Buffer.alloc(0);

/** The messages and the status of one call, as "gRPC over HTTP2" defines them. */
export class Call {
  readonly peer: Peer;
  readonly stream: ServerHttp2Stream;
  readonly metadata: IncomingHttpHeaders;
  readonly responseHeaders: OutgoingHttpHeaders = { 'content-type': 'application/grpc' };
  /** Set while the client has to read before more is written. */
  draining: Promise<void> | undefined;
  /** Each call carries its own credential, so it counts as anonymous until that has been checked. */
  readonly onLogin: OnLogin;
  #unread: Buffer = noBytes;
  #memory: Lease | undefined;
  #wake: (() => void) | undefined;

  constructor(peer: Peer, stream: ServerHttp2Stream, metadata: IncomingHttpHeaders) {
    this.peer = peer;
    this.stream = stream;
    this.metadata = metadata;
    const free = peer.logins.take(peer.address, () => {
      stream.close(constants.NGHTTP2_ENHANCE_YOUR_CALM);
      stream.destroy();
    });
    stream.once('close', () => {
      free();
      // Node.js keeps a closed stream until a full collection, and its listeners would keep the whole call.
      stream.removeAllListeners();
    });
    // V8 allocates a function in the old generation if its literal is assigned to a property.
    const onLogin: OnLogin = (principal) => {
      peer.onLogin?.(principal);
      free();
    };
    this.onLogin = onLogin;
    const wake = (): void => this.#wake?.();
    stream
      .on('readable', wake)
      .on('end', wake)
      .on('drain', wake)
      .on('close', wake)
      .on('error', wake);
  }

  get isClosed(): boolean {
    return this.stream.closed || this.stream.destroyed;
  }

  /** Returns the next message, or undefined at the end. A large message is received only from an authenticated caller. */
  async read<Desc extends DescMessage>(type: Desc): Promise<MessageShape<Desc> | undefined> {
    const { limits, largeMessages, identify } = this.peer;
    this.#memory?.add(-this.#memory.used);
    if (this.#unread.length < prefixBytes && !(await this.#receive(prefixBytes))) return undefined;
    if (this.#unread[0] !== 0) {
      this.responseHeaders['grpc-accept-encoding'] = 'identity';
      throw themisError('NOT_IMPLEMENTED', {
        message: 'the message is compressed; turn off compression in the client',
      });
    }
    const length = this.#unread.readUInt32BE(1);
    if (length > limits.bodyBytesMax)
      throw themisError('BODY_TOO_LARGE', {
        message: `the message has ${length} bytes, but at most ${limits.bodyBytesMax} are allowed (setting limits.bodyBytesMax)`,
        details: { limit: 'body', max: limits.bodyBytesMax },
      });
    if (
      length > smallBodyBytesMax &&
      !(this.#memory ??= largeMessages.lease(await identify(this))).tryCharge(length)
    )
      throw themisError('TOO_MANY_REQUESTS', {
        message: 'too many large messages are in progress; send fewer at once',
        retryAfterMs: 100,
      });
    const end = prefixBytes + length;
    if (this.#unread.length < end) await this.#receive(end);
    const bytes = this.#unread.subarray(prefixBytes, end);
    this.#unread = this.#unread.subarray(end);
    return decode(type, bytes, Math.max(fieldsMaxDefault, 2 * limits.batchItemsMax));
  }

  /** Returns a promise if the client has to read first. A client that does not is disconnected. */
  write<Desc extends DescMessage>(
    type: Desc,
    message: MessageInitShape<Desc>,
  ): Promise<void> | undefined {
    if (this.isClosed) return undefined;
    const bytes = toBinary(type, create(type, message));
    const frame = Buffer.allocUnsafe(prefixBytes + bytes.length);
    frame[0] = 0;
    frame.writeUInt32BE(bytes.length, 1);
    frame.set(bytes, prefixBytes);
    if (!this.stream.headersSent)
      this.stream.respond(this.responseHeaders, { waitForTrailers: true });
    return this.stream.write(frame)
      ? undefined
      : (this.draining ??= this.#drained().finally(() => (this.draining = undefined)));
  }

  end(problem: Problem | undefined): void {
    const { stream } = this;
    const trailers = problem === undefined ? ok : trailersOf(problem);
    this.#memory?.close();
    // The rest of the request is discarded.
    const discard = (): void => void stream.read();
    this.#wake = discard;
    stream.read();
    if (this.isClosed) return;
    if (stream.headersSent)
      stream.once('wantTrailers', () => this.isClosed || stream.sendTrailers(trailers)).end();
    else stream.respond({ ...this.responseHeaders, ...trailers }, { endStream: true });
  }

  /** Waits until `length` bytes are unread. Returns false if the request has ended between two messages. */
  async #receive(length: number): Promise<boolean> {
    const {
      stream,
      peer: { env, limits },
    } = this;
    const endMs = env.clock.monotonicMs() + limits.receiveTimeoutMs;
    const chunks = this.#unread.length === 0 ? [] : [this.#unread];
    for (let bytes = this.#unread.length; bytes < length;) {
      if (this.isClosed) throw clientGone();
      const chunk = stream.read() as Buffer | null;
      if (chunk !== null) {
        chunks.push(chunk);
        bytes += chunk.length;
      } else if (stream.readableEnded) {
        if (bytes === 0) return false;
        throw themisError('BAD_REQUEST', { message: 'the request ends within a message' });
      } else if (!(await this.#event(endMs)))
        throw themisError('REQUEST_TIMEOUT', {
          message: `no complete message arrived within ${limits.receiveTimeoutMs} ms (setting limits.receiveTimeoutMs)`,
        });
    }
    this.#unread = chunks.length === 1 ? chunks[0]! : Buffer.concat(chunks);
    return true;
  }

  async #drained(): Promise<void> {
    const {
      stream,
      peer: { env, limits },
    } = this;
    const endMs = env.clock.monotonicMs() + limits.receiveTimeoutMs;
    while (stream.writableNeedDrain && !this.isClosed)
      if (!(await this.#event(endMs))) {
        stream.close(constants.NGHTTP2_ENHANCE_YOUR_CALM);
        stream.destroy();
      }
  }

  /** Waits for any event of the stream, and returns false if `endMs` comes first. */
  #event(endMs: number): Promise<boolean> {
    const { clock, timers } = this.peer.env;
    return new Promise((resolve) => {
      const timer = timers.after(Math.max(0, Math.ceil(endMs - clock.monotonicMs())), () =>
        resolve(false),
      );
      const wake = (): void => {
        this.#wake = undefined;
        timer.cancel();
        resolve(true);
      };
      this.#wake = wake;
    });
  }
}

function decode<Desc extends DescMessage>(
  type: Desc,
  bytes: Uint8Array,
  fieldsMax: number,
): MessageShape<Desc> {
  try {
    // Two bytes can stand for a whole item, so the items of a long message are counted first.
    if (bytes.length > fieldsMax)
      for (
        let reader = new BinaryReader(bytes), fields = 0;
        reader.pos < reader.len;
        reader.skip(reader.tag()[1])
      )
        if (++fields > fieldsMax)
          throw themisError('LIMIT_EXCEEDED', {
            message: `a message may have at most ${fieldsMax} items; split it`,
          });
    return fromBinary(type, bytes, { readUnknownFields: false });
  } catch (cause) {
    if (isThemisError(cause)) throw cause;
    throw themisError('BAD_REQUEST', {
      message: `the message is not a valid ${type.typeName}`,
      cause,
    });
  }
}
