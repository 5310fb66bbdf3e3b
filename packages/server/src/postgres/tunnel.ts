/**
 * A router has no users and no data. It ends TLS and then passes the bytes of a PostgreSQL connection to a
 * node, as one forwarded request whose body and response are streams.
 */
import { Duplex, Readable, Writable } from 'node:stream';
import { isThemisError, type Env } from '@themisdb/base';
import type { ShardChannel } from '@themisdb/channel';
import { protocolViolation } from '@themisdb/pgwire';
import { sqlError } from '@themisdb/sql';
import type { ServerConfig } from '../config/server-config.ts';
import { encodeHead } from '../http/forwarding/forward-codec.ts';
import type { RequestTransport } from '../http/transport/request-transport.ts';
import type { PostgresSocket } from '../http/transport/shared-port.ts';
import { factsOf, loginTimeoutMs, readStartup, type ClientFacts } from './startup.ts';
import { Wire } from './wire.ts';

/** No HTTP request has this method. */
const method = 'POSTGRES TUNNEL';
const bindingHeader = 'channel-binding';

interface TunnelDeps {
  readonly env: Pick<Env, 'timers' | 'log'>;
  readonly config: Pick<ServerConfig, 'limits'>;
}

/** The router's end. Never rejects. */
export async function openTunnel(
  { env, config }: TunnelDeps,
  client: PostgresSocket,
  duplex: ShardChannel['duplex'],
): Promise<void> {
  const { socket } = client;
  const wire = new Wire(socket, env.timers, config.limits.receiveTimeoutMs);
  const timer = env.timers.after(loginTimeoutMs, () => socket.destroy());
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
    const { chunks } = await duplex('request', head, socket.iterator({ destroyOnReturn: false }), {
      signal: gone.signal,
    });
    // From here on, an error message could fall into the middle of another message.
    Readable.from(chunks)
      .on('error', () => socket.destroy())
      .on('end', () => wire.close())
      .pipe(socket, { end: false });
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
