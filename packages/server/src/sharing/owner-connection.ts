import { connect, type Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { hasCode, isThemisError, Serial, unlessAborted, type Value } from '@themisdb/base';
import type { ShardChannel } from '@themisdb/channel';
import { type QueryFacts } from '@themisdb/database';
import { themisError } from '@themisdb/protocol';
import type { Change, ResumeToken } from '@themisdb/storage';
import type { LocalClient } from '../contract/local-clients.ts';
import type { Backend, Operations, QueryCursor } from './backend.ts';
import { decode, encode } from './encoding.ts';
import type { Invitation } from './owner-file.ts';
import {
  answering,
  channelOn,
  leaveMsMax,
  readLine,
  type Greeting,
  type Outcome,
  type Requests,
  type Scope,
  type TransactionEnd,
} from './protocol.ts';
import { within } from './within.ts';

/** The connection to the owner has ended during an operation. */
export class OwnerLost extends Error {
  /** Whether the operation may have committed. */
  readonly isUncertain: boolean;

  constructor(isUncertain: boolean) {
    super('the connection to the owner of the folder has ended');
    this.isUncertain = isUncertain;
  }
}

/** A guest's connection to one owner. Its operations throw `OwnerLost` when that ends. */
export class OwnerConnection implements Backend {
  readonly #invitation: Invitation;
  readonly #socket: Socket;
  #channel!: ShardChannel;
  readonly #closed: Promise<unknown>;
  readonly #streams = new Set<Duplex>();
  /** For each transaction, the function that runs one attempt. */
  readonly #attempts = new Map<number, (attempt: number) => Promise<void>>();
  #lastId = 0;
  #holds = 0;
  #isLeaving = false;

  private constructor(invitation: Invitation, socket: Socket) {
    this.#invitation = invitation;
    this.#socket = socket;
    // The clients of those streams must learn the fate of their statements before the database counts as closed.
    this.#closed = closeOf(socket).then(() =>
      Promise.all([...this.#streams].map((stream) => closeOf(stream.destroy()))),
    );
  }

  /** Returns undefined if the owner has gone, and `late` if it exists but does not respond. */
  static async open(
    invitation: Invitation,
    silenceMsMax: number,
  ): Promise<OwnerConnection | 'late' | undefined> {
    const socket = connect(invitation.address);
    const isOwner = await within(silenceMsMax, greet(socket, invitation));
    if (isOwner !== true) return (socket.destroy(), isOwner || undefined);
    const connection = new OwnerConnection(invitation, socket);
    const attempt = (id: number, scope: number): unknown => connection.#attempts.get(id)?.(scope);
    const handlers = {
      call: { attempt: answering(attempt) },
      message: { leave: () => connection.#leave() },
    };
    try {
      connection.#channel = await channelOn(socket, handlers, silenceMsMax);
    } catch {
      return undefined;
    }
    connection.#closeIfIdle();
    return connection;
  }

  /** Whether new work may begin. */
  get isUsable(): boolean {
    return !this.#isLeaving && this.#channel.isOpen && this.#socket.readable;
  }

  get isClosed(): boolean {
    return this.#socket.closed;
  }

  /** Keeps the connection while work is in progress, even if one side wants to leave. Returns the function that ends the hold. */
  hold(): () => void {
    let isHeld = true;
    this.#holds++;
    return () => {
      if (isHeld) this.#holds--;
      isHeld = false;
      this.#closeIfIdle();
    };
  }

  /** Waits a few seconds for the work in progress. */
  async close(): Promise<void> {
    this.#leave();
    await within(leaveMsMax, this.#closed);
    this.#socket.destroy();
    await this.#closed;
  }

  #leave(): void {
    this.#isLeaving = true;
    this.#closeIfIdle();
  }

  #closeIfIdle(): void {
    // The owner can ask before `open` has got the channel.
    if (this.#isLeaving && this.#holds === 0) void this.#channel?.close();
  }

  /** Opens a socket for one client. Returns undefined if the owner has gone. */
  async connect(client: LocalClient): Promise<Duplex | undefined> {
    const socket = connect(this.#invitation.address);
    this.#streams.add(socket.once('close', () => this.#streams.delete(socket)));
    if (!this.#socket.destroyed && (await greet(socket, this.#invitation, client))) return socket;
    socket.destroy();
    // The socket's file may have been removed, which only a new connection would report.
    this.#leave();
    return undefined;
  }

  accept(stream: Duplex, client: LocalClient): void {
    void this.connect(client).then((socket) => {
      if (socket === undefined) return void stream.destroy();
      if (stream.destroyed) return void socket.destroy();
      stream.pipe(socket).pipe(stream);
      socket.once('close', () => stream.end());
      stream.once('close', () => socket.destroy());
    });
  }

  operations(namespace: string): Operations {
    return {
      call: (call) => this.#holding(this.#request('call', namespace, call)),
      query: (...args) => this.#query(namespace, args),
    };
  }

  async transaction(
    ...[namespace, work, given]: Parameters<Backend['transaction']>
  ): Promise<unknown> {
    const { signal, ...options } = given;
    const id = ++this.#lastId;
    let running: Promise<unknown> | undefined;
    let mayCommit = false;
    this.#attempts.set(id, async (scope) => {
      const queue = new Serial();
      const inTurn = <Result>(run: () => Promise<Result>): Promise<Result> =>
        queue.run(run).catch(asLostTransaction);
      mayCommit = false;
      const inside: Operations = {
        call: (call) => inTurn(() => this.#request('call', scope, call)),
        query: (...args) => inTurn(() => this.#query(scope, args)),
      };
      running = (async () => {
        try {
          return await work(inside);
        } finally {
          // The calls that the function has not awaited precede the commit too.
          await queue.run(async () => undefined);
        }
      })();
      await running.catch((error: unknown) => {
        throw isThemisError(error) ? error : new Error('the function has failed');
      });
      mayCommit = this.#channel.isOpen;
    });
    const abort = (): void => void this.#request('abort', id).catch(() => undefined);
    signal?.throwIfAborted();
    signal?.addEventListener('abort', abort);
    try {
      const end = await this.#holding(this.#request('transaction', id, namespace, options));
      if ((end as TransactionEnd) === 'aborted') throw signal!.reason;
      return await running;
    } catch (error) {
      if (!(error instanceof OwnerLost)) throw error;
      if (mayCommit && options.readOnly !== true) throw new OwnerLost(true);
      // The function must not run twice at the same time.
      await unlessAborted(Promise.allSettled([running]), signal);
      throw new OwnerLost(false);
    } finally {
      signal?.removeEventListener('abort', abort);
      this.#attempts.delete(id);
    }
  }

  live(
    ...[namespace, query, params, { signal, ...options }]: Parameters<Backend['live']>
  ): AsyncIterable<unknown> {
    return this.#follow(signal, (id) =>
      this.#request('live', id, [namespace, query, params, options]),
    );
  }

  changes(
    ...[namespace, { signal, ...options }]: Parameters<Backend['changes']>
  ): AsyncIterable<Change> {
    return this.#follow<Change>(signal, (id) => this.#request('changes', id, [namespace, options]));
  }

  changesEnd(): Promise<ResumeToken> {
    return this.#request('changesEnd') as Promise<ResumeToken>;
  }

  /** A subscription does not hold the connection, because it can continue at the next owner. */
  async *#follow<Item>(
    signal: AbortSignal | undefined,
    open: (cursor: number) => Promise<unknown>,
  ): AsyncGenerator<Item, void> {
    const id = ++this.#lastId;
    try {
      await unlessAborted(open(id), signal);
      for (;;) {
        const step = await unlessAborted(this.#request('next', id), signal);
        const { done, value } = step as IteratorResult<Item>;
        // Only the end of its database ends a subscription at the owner.
        if (done === true) throw new OwnerLost(false);
        yield value;
      }
    } catch (error) {
      if (signal?.aborted !== true) throw error;
    } finally {
      this.#request('close', id).catch(() => undefined);
    }
  }

  async #query(scope: Scope, args: Requests['query'][2]): Promise<QueryCursor> {
    const id = ++this.#lastId;
    const release = this.hold();
    let facts = (await this.#request('query', id, scope, args).catch((error: unknown) => {
      release();
      throw error;
    })) as QueryFacts;
    const { commitTimestamp } = facts;
    let closing: Promise<unknown> | undefined;
    const close = async (): Promise<void> => {
      if (facts.state === 'running') facts = { ...facts, state: 'finished' };
      await (closing ??= this.#request('close', id).then(release, release));
    };
    const next = async (): Promise<Value[] | undefined> => {
      if (closing !== undefined) return undefined;
      try {
        const step = await this.#request('next', id);
        const { value } = step as { value?: { batch: Value[] | undefined; facts: QueryFacts } };
        facts = value?.facts ?? facts;
        if (value?.batch === undefined) void close();
        return value?.batch;
      } catch (error) {
        facts = { ...facts, state: 'failed' };
        void close();
        if (commitTimestamp === undefined || !(error instanceof OwnerLost))
          return asLostTransaction(error);
        throw themisError('QUERY_INCOMPLETE', {
          message:
            'the query has committed, but the process that owned the folder ended before all results were read; do not run it again',
        });
      }
    };
    const kill = (): void => void this.#request('kill', id).catch(() => undefined);
    return { facts: () => facts, next, kill, close };
  }

  #holding<Result>(work: Promise<Result>): Promise<Result> {
    return work.finally(this.hold());
  }

  async #request<Name extends keyof Requests>(
    name: Name,
    ...args: Requests[Name]
  ): Promise<unknown> {
    const response = await this.#channel.call(name, encode(args)).catch((error: unknown) => {
      if (!hasCode(error, 'CONNECTION_FAILED', 'PROTOCOL_ERROR')) throw error;
      throw new OwnerLost(error.details['sent'] !== false);
    });
    const outcome = decode(response) as Outcome;
    if ('error' in outcome) throw outcome.error;
    return outcome.value;
  }
}

const closeOf = (stream: Duplex): Promise<unknown> =>
  new Promise((resolve) => stream.once('close', resolve));

/** Returns whether the other side is the owner. Another program may have taken the address of one that has crashed. */
async function greet(
  socket: Socket,
  { guestSecret, ownerSecret }: Invitation,
  client?: LocalClient,
): Promise<boolean> {
  socket.unref().on('error', () => undefined);
  socket.write(`${JSON.stringify({ secret: guestSecret, client } satisfies Greeting)}\n`);
  return (await readLine(socket)) === ownerSecret;
}

export function lostTransaction(): Error {
  return themisError('TRANSACTION_LOST', {
    message:
      'the process that owned the folder has ended or stopped responding, and nothing was committed; try again',
  });
}

export function unknownOutcome(): Error {
  return themisError('UNKNOWN_OUTCOME', {
    message:
      'the process that owned the folder ended or stopped responding during the call; if the call writes, check whether it has committed before you repeat it',
  });
}

function asLostTransaction(error: unknown): never {
  throw error instanceof OwnerLost ? lostTransaction() : error;
}
