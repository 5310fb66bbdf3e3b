import { once } from 'node:events';
import type * as http from 'node:http';
import { text } from 'node:stream/consumers';
import type { EtcdAddress } from './etcd-url.ts';

/** The access token has expired or was lost in an etcd restart, or authentication has been turned on. The request had no effect. */
class StaleToken extends Error {}

const staleToken =
  /invalid auth token|user name is empty|revision (of auth store|in header) is old/;

/** One member of etcd, reached through the JSON gateway to its gRPC interface. */
export class EtcdGateway {
  readonly #origin: string;
  readonly #address: EtcdAddress;
  #agent: http.Agent | undefined;
  /** Empty while etcd's authentication is off. */
  #token: string | undefined;

  constructor(endpoint: string, address: EtcdAddress) {
    this.#origin = `${address.readTls === undefined ? 'http' : 'https'}://${endpoint}`;
    this.#address = address;
  }

  /** Calls a gRPC method, authenticating first if necessary. */
  async call<T>(method: string, body: object, signal: AbortSignal): Promise<T> {
    const { login } = this.#address;
    if (login === undefined) return this.#post(method, body, signal);
    try {
      if (this.#token !== undefined) return await this.#post(method, body, signal, this.#token);
    } catch (error) {
      if (!(error instanceof StaleToken)) throw error;
    }
    const { token } = await this.#post<{ token: string }>('auth/authenticate', login, signal).catch(
      (error: Error) => {
        if (error.message.includes('authentication is not enabled')) return { token: '' };
        throw error;
      },
    );
    this.#token = token;
    return this.#post(method, body, signal, token);
  }

  /** Closes all connections. The next call reconnects and reloads the certificates. */
  disconnect(): void {
    this.#agent?.destroy();
    this.#agent = undefined;
  }

  async #post<T>(method: string, body: object, signal: AbortSignal, token?: string): Promise<T> {
    const { readTls } = this.#address;
    // An import of `node:http` would delay the start of every server.
    const protocol = process.getBuiltinModule(readTls === undefined ? 'node:http' : 'node:https');
    this.#agent ??= new protocol.Agent({ keepAlive: true, secureContext: readTls?.() });
    const request = protocol.request(`${this.#origin}/v3/${method}`, {
      method: 'POST',
      agent: this.#agent,
      signal,
      // This header makes a member without a leader fail immediately.
      headers: { 'grpc-metadata-hasleader': 'true', ...(token && { authorization: token }) },
    });
    // Ignore late errors here. An error after the response headers also surfaces when the body is read.
    request.on('error', () => undefined).end(JSON.stringify(body));
    const [response] = (await once(request, 'response')) as [http.IncomingMessage];
    return parseResponse(response.statusCode, await text(response)) as T;
  }
}

function parseResponse(status: number | undefined, body: string): object {
  const response = (body.startsWith('{') ? JSON.parse(body) : {}) as {
    header?: object;
    message?: string;
  };
  // Require etcd's response header. Otherwise, an empty `{}` from a server that is not etcd would look
  // like an absent key.
  if (status === 200 && response.header !== undefined) return response;
  const message =
    response.message ?? `unexpected response ${status} ${JSON.stringify(body.slice(0, 120))}`;
  throw staleToken.test(message) ? new StaleToken(message) : new Error(message);
}
