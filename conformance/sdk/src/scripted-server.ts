import { once } from 'node:events';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { createServer as createSecureServer } from 'node:https';
import { readFileSync } from 'node:fs';
import { text } from 'node:stream/consumers';
import type { AddressInfo, Socket } from 'node:net';
import { isThemisError, silentLog } from '@themisdb/base';
import { openChannel, SocketConnection, type CallHandler } from '@themisdb/channel';
import { decodeRequest, encodeResponse, framesProtocol, framesVersion } from '@themisdb/protocol';
import { makeNodeEnv } from '@themisdb/server';
import type { Script } from './script.ts';

/** Serves the scripts of cases over HTTP and frames. The namespace of a request tells which case it belongs to. */
export class ScriptedServer {
  readonly #server: Server;
  readonly #scripts: ReadonlyMap<string, Script>;
  readonly #node: number;
  readonly #scheme: string;

  constructor(
    scripts: ReadonlyMap<string, Script>,
    { node, isSecure }: { readonly node: number; readonly isSecure: boolean },
  ) {
    this.#scripts = scripts;
    this.#node = node;
    const listener = (request: IncomingMessage, response: ServerResponse): void =>
      void this.#response(request, response);
    const read = (name: string): Buffer =>
      readFileSync(new URL(`../testdata/${name}`, import.meta.url));
    this.#scheme = isSecure ? 'https' : 'http';
    this.#server = isSecure
      ? createSecureServer(
          { key: read('self-signed.key'), cert: read('self-signed.crt') },
          listener,
        )
      : createServer(listener);
    this.#server.on(
      'upgrade',
      (request, socket) => void this.#serveFrames(request, socket as Socket),
    );
  }

  async start(): Promise<string> {
    this.#server.listen(0, '127.0.0.1');
    await once(this.#server, 'listening');
    return `${this.#scheme}://127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  stop(): void {
    this.#server.close();
    this.#server.closeAllConnections();
  }

  #scriptOf({ headers }: IncomingMessage): Script | undefined {
    return this.#scripts.get(String(headers['x-themis-namespace']));
  }

  async #response(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const script = this.#scriptOf(request);
    if (script === undefined) return void response.writeHead(500).end('no such case');
    const asked = { method: request.method!, path: request.url!, headers: request.headers };
    const { status, headers, body, hangsUp } = await script.reply({
      ...asked,
      node: this.#node,
      protocol: 'http',
    });
    await text(request).catch(() => '');
    if (hangsUp && body === '') return void request.socket.destroy();
    const length = Buffer.byteLength(body) + (hangsUp ? 1000 : 0);
    response.writeHead(status, {
      'content-type': 'application/json',
      'content-length': length,
      ...headers,
    });
    response.write(body, () => {
      if (hangsUp) request.socket.destroy();
      else response.end();
    });
  }

  async #serveFrames(opening: IncomingMessage, socket: Socket): Promise<void> {
    const script = this.#scriptOf(opening);
    const connection = new SocketConnection(socket);
    if (script === undefined || script.refusesFrames) {
      return void socket.end(
        'HTTP/1.1 404 Not Found\r\nconnection: close\r\ncontent-length: 0\r\n\r\n',
      );
    }
    socket.write(
      `HTTP/1.1 101 Switching Protocols\r\nconnection: upgrade\r\nupgrade: ${framesProtocol}\r\n\r\n`,
    );
    const request: CallHandler = async (frame) => {
      const { method, path, headers: own } = decodeRequest(frame);
      const asked = { method, path, headers: { ...opening.headers, ...own } };
      const { status, headers, body, hangsUp } = await script.reply({
        ...asked,
        node: this.#node,
        protocol: 'frames',
      });
      if (hangsUp) socket.destroy();
      return encodeResponse(status, Object.entries(headers).flat(), Buffer.from(body));
    };
    try {
      await openChannel(connection, {
        env: makeNodeEnv({ dataRoot: '.', log: silentLog }),
        version: framesVersion,
        identity: { nodeId: 0, clusterId: framesProtocol, role: 'server' },
        handlers: { call: { request } },
        limits: { deadAfterMs: 30_000 },
      });
    } catch (error) {
      // The client falls back to HTTP, which its case then reports.
      if (!isThemisError(error)) throw error;
    }
  }
}
