import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { accessSync, chmodSync, constants, existsSync, rmSync } from 'node:fs';
import { createServer, type Server, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { emptyBytes, type Log, type TimerHandle } from '@themisdb/base';
import { nodeTimers } from '../env/node-timers.ts';
import { isSecret } from '../contract/local-clients.ts';
import { keepRetention, publishedOptions, type FolderOptions } from './folder-options.ts';
import { serveGuest, type GuestHost } from './guest-session.ts';
import { readOwnerFile, removeOwnerFile, writeOwnerFile, type Invitation } from './owner-file.ts';
import { leaveMsMax, readLine, type Greeting } from './protocol.ts';
import { within } from './within.ts';
import { identityOf } from '../env/folder-guard.ts';

/** macOS allows 104 bytes, and Linux 108. */
const addressBytesMax = 100;
const socketName = /themisdb-[\da-f]{16}\.sock$/;
const greetingMsMax = 30_000;
const socketCheckMs = 5000;

export interface OwnerHost extends GuestHost {
  readonly log: Log;
  /** Those with which this process runs the database. */
  readonly options: FolderOptions;
  /** What this process is, if it takes no guests: for example, "a server that requires a login". */
  refusal?(): string | undefined;
}

/**
 * Lets other processes use a folder whose lock this process holds. Guests never keep this process alive. See `shared-folder.ts`
 * for the protocol.
 */
export class FolderOwner {
  readonly #folder: string;
  readonly #host: OwnerHost;
  readonly #sockets = new Set<Socket>();
  /** For each guest, the function that asks it to leave, and resolves when it has. */
  readonly #guests = new Set<() => Promise<void>>();
  #server: Server | undefined;
  #hasFile = false;
  #isClosed = false;
  #timer: TimerHandle | undefined;
  #dismissing: Promise<void> | undefined;

  constructor(folder: string, host: OwnerHost) {
    this.#folder = folder;
    this.#host = host;
  }

  /** Never rejects, because the database works without guests. */
  async invite(): Promise<void> {
    const { options, log } = this.#host;
    keepRetention(this.#folder, options.retention ?? {}, log);
    if (this.#host.refusal?.() !== undefined) return await this.#refuse();
    const invitation = { address: newAddress(), guestSecret: secret(), ownerSecret: secret() };
    const server = createServer((socket) => void this.#admit(socket, invitation)).unref();
    this.#server = server;
    try {
      this.#removeStaleSocket();
      await once(server.listen({ path: invitation.address, exclusive: true }), 'listening');
      server.on('error', () => undefined);
      if (process.platform !== 'win32') chmodSync(invitation.address, 0o600);
      this.#publish({ invitation, options: publishedOptions(options) });
      if (process.platform !== 'win32') this.#watch(server, invitation.address);
    } catch (error) {
      server.close();
      log.write('warn', 'other processes cannot open the folder', {
        error: String(error),
      });
    }
  }

  /** Operating systems remove old files from their temporary folders. The guests that have already joined stay. */
  #watch(server: Server, address: string): void {
    if (server !== this.#server) return;
    const identity = identityOf(this.#folder);
    const check = (): void => {
      if (existsSync(address)) this.#timer = nodeTimers.after(socketCheckMs, check);
      else if (existsSync(this.#folder) && identityOf(this.#folder) === identity) {
        server.close();
        void this.invite();
      }
    };
    this.#timer = nodeTimers.after(socketCheckMs, check);
  }

  /** Call this when the result of `refusal` may have changed. */
  review(): void {
    if (this.#server !== undefined && this.#host.refusal?.() !== undefined) void this.#refuse();
  }

  async #refuse(): Promise<void> {
    await this.#dismiss();
    if (this.#isClosed) return;
    try {
      this.#removeStaleSocket();
      this.#publish({ refusal: this.#host.refusal!() });
    } catch {
      // Without the file, a guest gets a less exact error.
    }
  }

  /** Call this before the lock is released. */
  close(): Promise<void> {
    this.#isClosed = true;
    return this.#dismiss();
  }

  #publish(offer: Parameters<typeof writeOwnerFile>[1]): void {
    writeOwnerFile(this.#folder, offer);
    this.#hasFile = true;
  }

  #withdraw(): void {
    try {
      // The path may now name the folder of another owner.
      if (this.#hasFile && readOwnerFile(this.#folder)?.pid === process.pid)
        removeOwnerFile(this.#folder);
    } catch {
      // A stale file is harmless.
    }
    this.#hasFile = false;
  }

  #removeStaleSocket(): void {
    const address = readOwnerFile(this.#folder)?.invitation?.address ?? '';
    if (process.platform !== 'win32' && socketName.test(address)) rmSync(address, { force: true });
  }

  async #admit(socket: Socket, { guestSecret, ownerSecret }: Invitation): Promise<void> {
    const server = this.#server;
    this.#sockets.add(socket.unref().on('error', () => undefined));
    socket.once('close', () => this.#sockets.delete(socket));
    const timer = nodeTimers.after(greetingMsMax, () => socket.destroy());
    const greeting = greetingIn(await readLine(socket));
    timer.cancel();
    this.review();
    if (server !== this.#server || !isSecret(greeting?.secret, guestSecret))
      return void socket.destroy();
    socket.write(`${ownerSecret}\n`);
    if (greeting!.client !== undefined) return this.#host.backend.accept(socket, greeting!.client);

    const opening = serveGuest(socket, this.#host).catch(() => undefined);
    const closed = new Promise((resolve) => socket.once('close', resolve));
    const dismiss = async (): Promise<void> => {
      (await opening)?.send('leave', emptyBytes);
      await closed;
    };
    if (this.#guests.add(dismiss).size === 1) process.on('beforeExit', this.#beforeExit);
    await closed;
    this.#guests.delete(dismiss);
    if (this.#guests.size === 0) process.off('beforeExit', this.#beforeExit);
  }

  /** A program that ends without `close` lets its guests finish too. If it goes on after all, they can come back. */
  readonly #beforeExit = (): void => {
    void this.#dismiss().then(() => {
      if (!this.#isClosed) this.#timer = nodeTimers.after(1000, () => void this.invite());
    });
  };

  #dismiss(): Promise<void> {
    this.#timer?.cancel();
    this.#server?.close();
    this.#server = undefined;
    this.#withdraw();
    const leaving = Promise.all([...this.#guests].map((dismiss) => dismiss()));
    return (this.#dismissing ??= within(leaveMsMax, leaving).then(() => {
      this.#dismissing = undefined;
      for (const socket of this.#sockets) socket.destroy();
    }));
  }
}

/** The socket is not in the folder, where its path could be too long, and where file watchers and `fs.cp` would fail on it. */
function newAddress(): string {
  const name = `themisdb-${randomBytes(8).toString('hex')}.sock`;
  if (process.platform === 'win32') return `\\\\.\\pipe\\${name}`;
  const address = resolve(tmpdir(), name);
  const isUsable = Buffer.byteLength(address) <= addressBytesMax && isWritable(tmpdir());
  return isUsable ? address : join('/tmp', name);
}

function isWritable(folder: string): boolean {
  try {
    accessSync(folder, constants.W_OK);
    return true;
  } catch {
    return false;
  }
}

const secret = (): string => randomBytes(16).toString('hex');

function greetingIn(line: string | undefined): Greeting | undefined {
  try {
    return JSON.parse(line!) as Greeting;
  } catch {
    return undefined;
  }
}
