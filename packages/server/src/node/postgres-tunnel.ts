/**
 * A router has no users and no data. It ends TLS and then passes the bytes of a PostgreSQL connection to a
 * node, as one forwarded request whose body and response are streams.
 */
import { Duplex, Readable, Writable } from 'node:stream';
import { isThemisError, type Env } from '@themisdb/base';
import type { ShardChannel } from '@themisdb/channel';
import { Conversation, protocolViolation } from '@themisdb/pgwire';
import { sqlError } from '@themisdb/sql';
import type { ServerConfig } from '../config/server-config.ts';
import { shuttingDown, type PostgresSocket } from '../contract/sql-connections.ts';
import { encodeHead } from '../http/forwarding/forward-codec.ts';
import type { RequestTransport } from '../http/transport/request-transport.ts';
import { factsOf, loginTimeoutMs, readStartup, type ClientFacts } from '../postgres/startup.ts';
import { Wire } from '../postgres/wire.ts';

/** No HTTP request has this method. */
const method = 'POSTGRES TUNNEL';
const bindingHeader = 'channel-binding';

interface TunnelDeps {
  readonly env: Pick<Env, 'timers' | 'log'>;
  readonly config: Pick<ServerConfig, 'limits'>;
}

/** The router's end. Once `stopping` is aborted, it closes the connection as soon as that is idle. Never rejects. */
export async function openTunnel(
  { env, config, stopping }: TunnelDeps & { readonly stopping: AbortSignal },
  client: PostgresSocket,
  duplex: ShardChannel['duplex'],
): Promise<void> {
  const { socket } = client;
  const wire = new Wire(socket, env, config.limits.receiveTimeoutMs);
  const timer = env.timers.after(loginTimeoutMs, () => socket.destroy());
  const conversation = new Conversation();
  const closeIfStopping = (): void => {
    if (stopping.aborted && conversation.isIdle) wire.close(shuttingDown());
  };
  async function* requests(): AsyncGenerator<Uint8Array> {
    for await (const chunk of socket.iterator({
      destroyOnReturn: false,
    }) as AsyncIterable<Uint8Array>) {
      // A statement must not run after its client was told that the connection has ended.
      if (wire.isClosed) return;
      conversation.fromClient(chunk);
      yield chunk;
    }
  }
  try {
    const packet = await readStartup(wire, client).finally(() => timer.cancel());
    if (packet === undefined) return;
    if (wire.reader.buffered > 0)
      throw protocolViolation('received data before the response to the startup packet');
    wire.detach();
    const { address, principal, channelBinding = '' } = factsOf(client);
    const startup = Buffer.concat([Buffer.alloc(4), packet.body]);
    startup.writeInt32BE(startup.length);
    const gone = new AbortController();
    socket.once('close', () =>
      gone.abort(sqlError('08006', 'the client has closed the connection')),
    );
    const head = encodeHead(
      { method, url: '', headers: { [bindingHeader]: channelBinding }, principal, address },
      startup,
    );
    const { chunks } = await duplex('request', head, requests(), {
      signal: gone.signal,
    });
    // From here on, an error message could fall into the middle of another message.
    const responses = Readable.from(chunks)
      .on('error', () => socket.destroy())
      .on('end', () => wire.close());
    responses.pipe(socket, { end: false });
    responses.on(
      'data',
      wire.boundary.guard((chunk: Uint8Array) => {
        conversation.fromServer(chunk);
        if (conversation.hasLoggedIn) client.onLogin?.();
        closeIfStopping();
      }),
    );
    stopping.addEventListener('abort', closeIfStopping, { signal: gone.signal });
  } catch (error) {
    if (!isThemisError(error))
      env.log.write('debug', 'an SQL connection could not be proxied', { error: String(error) });
    wire.close(error);
  }
}

export function isTunnel(transport: RequestTransport): boolean {
  return transport.isRouted === true && transport.method === method;
}

/** The node's end. */
export function acceptTunnel(
  { env, config }: TunnelDeps,
  transport: RequestTransport,
): [Duplex, ClientFacts] {
  const { address, principal, via, headers } = transport;
  const timeout = {
    stallMs: config.limits.receiveTimeoutMs,
    after: env.timers.after.bind(env.timers),
  };
  transport.begin(200, []);
  const writable = new Writable({
    write: (chunk: Uint8Array, _encoding, done) =>
      void Promise.resolve(transport.write(chunk, timeout)).then(() => done(), done),
    final(done) {
      transport.finish();
      done();
    },
  });
  const socket = Duplex.from({
    readable: Readable.from(transport.stream(), { objectMode: false }),
    writable,
  });
  transport.onClose(() => socket.destroy());
  socket.once('close', () => transport.isSent || transport.abort());
  return [
    socket,
    { address, principal, via, channelBinding: String(headers[bindingHeader]) || undefined },
  ];
}
