import { once } from 'node:events';
import {
  createServer,
  request as send,
  type IncomingMessage,
  type ServerResponse,
} from 'node:http';
import type { AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';

/** A request whose body contains this text loses its first response. */
const marker = '/* lost */';

/** Starts a proxy that lets the server finish a marked request, and then closes the connection. It declines frames. */
export async function startLossyProxy(target: string): Promise<{ url: string; stop: () => void }> {
  const lost = new Set<string>();
  async function relay(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { method, url, headers } = request;
    if (headers.upgrade !== undefined) return void response.writeHead(400).end();
    const body = await buffer(request);
    const sent = send(`${target}${url!}`, { method, headers }).end(body);
    const [answer] = (await once(sent, 'response')) as [IncomingMessage];
    const answerBody = await buffer(answer);
    const identity = `${String(headers['x-themis-namespace'])} ${body.toString()}`;
    if (body.includes(marker) && !lost.has(identity)) {
      lost.add(identity);
      request.socket.destroy();
    } else response.writeHead(answer.statusCode!, answer.headers).end(answerBody);
  }
  const server = createServer(
    (request, response) => void relay(request, response).catch(() => response.destroy()),
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    stop() {
      server.close();
      server.closeAllConnections();
    },
  };
}
