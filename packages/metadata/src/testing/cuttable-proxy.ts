import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';

/** A TCP proxy that can drop all responses. Requests still arrive, so a write may succeed unnoticed. */
export class CuttableProxy {
  readonly #server = createServer({ noDelay: true });
  readonly #sockets = new Set<Socket>();
  isCut = false;

  /** Returns the port that leads to `targetPort`. */
  async listen(targetPort: number): Promise<number> {
    this.#server.on('connection', (client) =>
      this.#relay(client, connect(targetPort, '127.0.0.1')),
    );
    await once(this.#server.listen(0, '127.0.0.1'), 'listening');
    return (this.#server.address() as AddressInfo).port;
  }

  close(): void {
    this.#server.close();
    for (const socket of this.#sockets) socket.destroy();
  }

  #relay(client: Socket, server: Socket): void {
    // A connection that has dropped bytes stays silent, so the client must abandon it.
    let isSilent = false;
    client.pipe(server).on('data', (bytes: Buffer) => {
      isSilent ||= this.isCut;
      if (!isSilent) client.write(bytes);
    });
    const end = (): void => {
      this.#sockets.delete(client.destroy());
      server.destroy();
    };
    this.#sockets.add(client);
    for (const socket of [client, server]) socket.on('error', end).on('close', end);
  }
}
