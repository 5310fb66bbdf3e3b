// Any number of processes use one data folder. One is its owner and runs the engine. The others are guests, and send it their calls.
//
// To find the owner, a process repeats two steps until one succeeds:
//
// 1. Read the file `owner`, and connect to the socket that it names.
// 2. Open the engine, which takes the folder's lock. Then listen on a new socket, and write `owner`.
//
// An owner that closes stops listening and asks its guests to leave. They finish their running calls and open transactions,
// begin nothing new there, and disconnect. The owner then closes the engine, which releases the lock. If it crashes instead,
// the kernel closes the sockets and releases the lock. Either way, the next guest that needs the database takes over, and
// recovers from the log as after any restart.
//
// Invariants:
// I1. Only the holder of the lock writes to the folder. Nothing here breaks a lock, so a stalled owner is waited for, never replaced.
// I2. A call is sent again only if it cannot have committed. Otherwise it fails with UNKNOWN_OUTCOME.
// I3. A process that has become the owner stays so until it closes the folder.
import { resolve } from 'node:path';
import type { Duplex } from 'node:stream';
import { hasCode } from '@themisdb/base';
import { themisError, version } from '@themisdb/protocol';
import type { Change, ResumeToken } from '@themisdb/storage';
import type { LocalClient } from '../contract/local-clients.ts';
import { nodeClock } from '../env/node-clock.ts';
import { nodeTimers } from '../env/node-timers.ts';
import { onlyReads, queryModifies, type Backend, type Operations } from './backend.ts';
import { lostTransaction, OwnerConnection, OwnerLost, unknownOutcome } from './owner-connection.ts';
import { readOwnerFile, type OwnerFile, type PublishedOptions } from './owner-file.ts';
import { PostgresRelay } from './postgres-relay.ts';
import { identityOf } from '../env/folder-guard.ts';

export interface ClosableBackend extends Backend {
  close(): Promise<void>;
}

export interface SharedFolderOptions {
  /** Step 2. It gets the options of the last owner whose guest this process was. @throws DATA_LOCKED */
  readonly openEngine: (previous: PublishedOptions) => Promise<ClosableBackend>;
  /** Names an option of the last owner without which this process must not take over. */
  readonly missingOption?: (previous: PublishedOptions) => string | undefined;
  /** Called before a guest joins another owner than its first. @throws CONFIG_INVALID */
  readonly mustSuitOwner?: () => void;
  /** How long to wait for an owner that is starting, stopping or silent. */
  readonly waitMsMax: number;
}

const pollMs = { first: 10, max: 250 };
/** How long a guest that must not take over waits for another process to do so. */
const successorWaitMsMax = 5000;
/** The default of `attemptsMax`, which also bounds the repetitions of other calls. */
const attemptsMaxDefault = 20;

/** The backend of a folder, whichever process owns it at the moment. */
export class SharedFolder implements ClosableBackend {
  readonly #path: string;
  readonly #options: SharedFolderOptions;
  #identity: string | undefined;
  #owner: ClosableBackend | undefined;
  #ownerOptions: PublishedOptions = {};
  #finding: Promise<ClosableBackend> | undefined;
  /** Those that are leaving can still have work in progress. */
  #connections: OwnerConnection[] = [];
  #isClosed = false;

  private constructor(path: string, options: SharedFolderOptions) {
    this.#path = resolve(path);
    this.#options = options;
  }

  /** @throws DATA_LOCKED if the owner does not respond or takes no guests, and the errors of `openEngine`. */
  static async open(path: string, options: SharedFolderOptions): Promise<SharedFolder> {
    const folder = new SharedFolder(path, options);
    await folder.#find();
    return folder;
  }

  operations(namespace: string): Operations {
    const operations: Operations = {
      call: (call) =>
        this.#withOwner(
          (owner) => owner.operations(namespace).call(call),
          () => !onlyReads(call),
        ),
      query: (...args) =>
        this.#withOwner(
          (owner) => owner.operations(namespace).query(...args),
          () => queryModifies(operations, args).catch(() => true),
        ),
    };
    return operations;
  }

  transaction(...[namespace, work, options]: Parameters<Backend['transaction']>): Promise<unknown> {
    return this.#withOwner(
      (owner) => owner.transaction(namespace, work, options),
      () => true,
      options.attemptsMax,
    );
  }

  changesEnd(): Promise<ResumeToken> {
    return this.#withOwner(
      (owner) => owner.changesEnd(),
      () => false,
    );
  }

  async *live(...args: Parameters<Backend['live']>): AsyncGenerator<unknown, void> {
    yield* this.#follow(args[3].signal, (owner) => owner.live(...args));
  }

  async *changes(
    ...[namespace, options]: Parameters<Backend['changes']>
  ): AsyncGenerator<Change, void> {
    let { after } = options;
    // At the next owner, `now` would skip changes.
    if (after === 'now' && this.#owner instanceof OwnerConnection) after = await this.changesEnd();
    const start = (owner: Backend): AsyncIterable<Change> =>
      owner.changes(namespace, { ...options, after });
    for await (const change of this.#follow(options.signal, start)) {
      after = change.token;
      yield change;
    }
  }

  accept(stream: Duplex, client: LocalClient): void {
    const owner = this.#owner!;
    if (!(owner instanceof OwnerConnection)) return owner.accept(stream, client);
    const folder = { findOwner: () => this.#find(), isClosed: () => this.#isClosed };
    if (client.password === undefined) return new PostgresRelay(stream, folder).start();
    // The clients of a port reconnect themselves, as after the restart of a server.
    stream.on('error', () => undefined);
    this.#find().then(
      (found) => found.accept(stream, client),
      () => stream.destroy(),
    );
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#finding?.catch(() => undefined);
    await Promise.all(this.#connections.map((connection) => connection.close()));
    await this.#owner!.close();
  }

  async #withOwner<Result>(
    run: (owner: Backend) => Promise<Result>,
    mayWrite: () => boolean | Promise<boolean>,
    attemptsMax: number = attemptsMaxDefault,
  ): Promise<Result> {
    for (let attempt = 1; ; attempt++) {
      try {
        return await run(this.#usable() ?? (await this.#find()));
      } catch (error) {
        if (!(error instanceof OwnerLost)) throw error;
        if (error.isUncertain && (await mayWrite())) throw unknownOutcome();
        if (attempt >= attemptsMax) throw lostTransaction();
      }
    }
  }

  async *#follow<Item>(
    signal: AbortSignal | undefined,
    start: (owner: Backend) => AsyncIterable<Item>,
  ): AsyncGenerator<Item, void> {
    while (signal?.aborted !== true) {
      const owner = this.#usable() ?? (await this.#find());
      try {
        return yield* start(owner);
      } catch (error) {
        if (!(error instanceof OwnerLost)) throw error;
        await owner.close();
      }
    }
  }

  #usable(): ClosableBackend | undefined {
    const owner = this.#owner;
    return owner instanceof OwnerConnection && !owner.isUsable ? undefined : owner;
  }

  async #find(): Promise<ClosableBackend> {
    for (let owner; ;) {
      if ((owner = this.#usable()) !== undefined) return owner;
      await (this.#finding ??= this.#joinOrOwn().finally(() => (this.#finding = undefined)));
    }
  }

  async #joinOrOwn(): Promise<ClosableBackend> {
    const { openEngine, missingOption, waitMsMax } = this.#options;
    const missing = missingOption?.(this.#ownerOptions);
    const endMs = nodeClock.monotonicMs() + (missing ? successorWaitMsMax : waitMsMax);
    for (let pauseMs = pollMs.first; ; pauseMs = Math.min(2 * pauseMs, pollMs.max)) {
      this.#mustBeOpen();
      const file = readOwnerFile(this.#path);
      const invitation = file?.version === version ? file.invitation : undefined;
      // A program that has started between two owners may lack options on which this one relies.
      if (invitation !== undefined && this.#owner !== undefined && isRunning(file!.pid))
        this.#options.mustSuitOwner?.();
      const connection = invitation && (await OwnerConnection.open(invitation, waitMsMax));
      if (connection === 'late') throw this.#locked(file, silentOwner(waitMsMax));
      if (connection !== undefined) {
        this.#ownerOptions = file!.options ?? {};
        return this.#adopt(connection);
      }
      try {
        if (missing === undefined) return this.#adopt(await openEngine(this.#ownerOptions));
      } catch (error) {
        if (!hasCode(error, 'DATA_LOCKED')) throw error;
        // With a file, the locks are those of an owner that is just being killed.
        if (error.details['replaced'] === true && file === undefined) throw error;
      }
      const refusal = file !== undefined && isRunning(file.pid) ? refusalIn(file) : undefined;
      if (refusal !== undefined) throw this.#locked(file, refusal);
      if (nodeClock.monotonicMs() > endMs)
        throw missing
          ? this.#noSuccessor(missing)
          : this.#locked(file, unreachableOwner(waitMsMax));
      await nodeTimers.sleep(pauseMs);
    }
  }

  #adopt(owner: ClosableBackend): ClosableBackend {
    this.#identity ??= identityOf(this.#path);
    this.#connections = this.#connections.filter(({ isClosed }) => !isClosed);
    if (owner instanceof OwnerConnection) this.#connections.push(owner);
    return (this.#owner = owner);
  }

  #mustBeOpen(): void {
    if (this.#isClosed) throw themisError('SHUTTING_DOWN', { message: 'the database is closed' });
    // Taking over would create an empty database.
    if (this.#identity !== undefined && identityOf(this.#path) !== this.#identity)
      throw themisError('SHUTTING_DOWN', {
        message: `the folder ${this.#path} was removed or replaced while it was open; close the database, and open it again`,
      });
  }

  #noSuccessor(option: string): Error {
    return themisError('DATA_LOCKED', {
      message: `the process that had the folder ${this.#path} open with the option ${option} has ended, and this one cannot take over without it; start that program again, or close the database and open it again`,
    });
  }

  #locked(file: OwnerFile | undefined, reason: string): Error {
    const owner = file === undefined ? 'another process' : `process ${file.pid}`;
    return themisError('DATA_LOCKED', {
      message: `${owner} has the folder ${this.#path} open, ${reason}`,
    });
  }
}

const silentOwner = (waitMs: number): string =>
  `and has not responded for ${waitMs / 1000} s. It may be suspended, or blocked by a call such as execSync; resume it or end it`;

const unreachableOwner = (waitMs: number): string =>
  `and could not be reached for ${waitMs / 1000} s. It may be starting or stopping, or run in another container; try again, or end it`;

function refusalIn({ refusal, version: other }: OwnerFile): string | undefined {
  if (other !== version)
    return `with ThemisDB ${other}, but this program has ${version}; use the same version in both, or end that process`;
  return refusal && `and is ${refusal}; connect to it with ThemisClient or a PostgreSQL driver`;
}

function isRunning(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EPERM';
  }
}
