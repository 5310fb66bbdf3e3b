import type { Socket } from 'node:net';
import type { CallHandler, ShardChannel } from '@themisdb/channel';
import { themisError } from '@themisdb/protocol';
import type { Backend, Operations } from './backend.ts';
import { decode, encode } from './encoding.ts';
import {
  answering,
  channelOn,
  type Outcome,
  type Requests,
  type Scope,
  type TransactionEnd,
} from './protocol.ts';

/** The kernel reports the end of a guest. One that is silent may only have stopped at a breakpoint. */
const silenceMsMax = 2 ** 31 - 1;

export interface GuestHost {
  readonly backend: Backend;
  /** Called with the error of a guest's call. It can throw a better one. */
  onError(error: unknown): void;
}

interface Cursor {
  /** The result is `done` with the last value, or without one. */
  next(): Promise<{ readonly done?: boolean | undefined; readonly value?: unknown }>;
  kill?(): void;
  close(): unknown;
}

/** Runs the calls of one guest on the owner's database. When the guest goes, its transactions and cursors end. */
export async function serveGuest(socket: Socket, host: GuestHost): Promise<ShardChannel> {
  const { backend } = host;
  const cursors = new Map<number, Cursor>();
  const transactions = new Map<number, AbortController>();
  const attempts = new Map<number, Operations>();
  let lastAttempt = 0;

  const operationsIn = (scope: Scope): Operations => {
    const operations = typeof scope === 'string' ? backend.operations(scope) : attempts.get(scope);
    if (operations !== undefined) return operations;
    throw themisError('TRANSACTION_ENDED', {
      message: 'the transaction has ended',
      details: { sqlstate: '25000' },
    });
  };
  const close = async (id: number): Promise<void> => {
    const cursor = cursors.get(id);
    cursors.delete(id);
    await cursor?.close();
  };
  const follow = (id: number, start: (signal: AbortSignal) => AsyncIterable<unknown>): void => {
    const end = new AbortController();
    const values = start(end.signal)[Symbol.asyncIterator]();
    cursors.set(id, { next: () => values.next(), close: () => (end.abort(), values.return?.()) });
  };

  const operations: { readonly [Name in keyof Requests]: (...args: Requests[Name]) => unknown } = {
    call: (scope, call) => operationsIn(scope).call(call),
    async query(id, scope, args) {
      const query = await operationsIn(scope).query(...args);
      cursors.set(id, {
        ...query,
        async next() {
          const batch = await query.next();
          return { done: batch === undefined, value: { batch, facts: query.facts() } };
        },
      });
      if (!(await opening).isOpen) await close(id);
      return query.facts();
    },
    live: (id, [namespace, query, params, options]) =>
      follow(id, (signal) => backend.live(namespace, query, params, { ...options, signal })),
    changes: (id, [namespace, options]) =>
      follow(id, (signal) => backend.changes(namespace, { ...options, signal })),
    next: (id) => cursors.get(id)?.next() ?? { done: true },
    kill: (id) => cursors.get(id)?.kill?.(),
    close,
    changesEnd: () => backend.changesEnd(),
    async transaction(id, namespace, options): Promise<TransactionEnd> {
      const controller = new AbortController();
      const { signal } = controller;
      let failure: { readonly error: unknown } | undefined;
      const work = async (inside: Operations): Promise<void> => {
        const attempt = ++lastAttempt;
        attempts.set(attempt, inside);
        const channel = await opening;
        const response = await channel
          .call('attempt', encode([id, attempt]), { signal })
          .finally(() => attempts.delete(attempt));
        const outcome = decode(response) as Outcome;
        if ('error' in outcome) throw (failure = outcome).error;
      };
      transactions.set(id, controller);
      try {
        await backend.transaction(namespace, work, { ...options, signal });
        return 'committed';
      } catch (error) {
        if (failure !== undefined && error === failure.error) return 'function failed';
        if (signal.aborted && error === signal.reason) return 'aborted';
        throw error;
      } finally {
        transactions.delete(id);
      }
    },
    abort: (id) => transactions.get(id)?.abort(),
  };

  const handlerOf = (run: (...args: never) => unknown): CallHandler =>
    answering(async (...args: unknown[]) => {
      try {
        return await run(...(args as never));
      } catch (error) {
        host.onError(error);
        throw error;
      }
    });
  const call = Object.fromEntries(
    Object.entries(operations).map(([name, run]) => [name, handlerOf(run)]),
  );
  const opening: Promise<ShardChannel> = channelOn(socket, { call }, silenceMsMax);
  const channel = await opening;
  channel.onClose(() => {
    for (const controller of transactions.values()) controller.abort();
    for (const id of cursors.keys()) close(id).catch(() => undefined);
  });
  return channel;
}
