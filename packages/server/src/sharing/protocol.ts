// A guest connects to the owner's socket and sends a `Greeting` as one line. The owner replies with a line that has its own
// secret. The socket then carries either one client's connection, or a channel with the operations below.
import type { Socket } from 'node:net';
import { silentLog } from '@themisdb/base';
import {
  openChannel,
  SocketConnection,
  type ChannelHandlers,
  type ShardChannel,
} from '@themisdb/channel';
import type { Database, TransactOptions } from '@themisdb/database';
import type { LocalClient } from '../contract/local-clients.ts';
import { nodeClock } from '../env/node-clock.ts';
import { nodeTimers } from '../env/node-timers.ts';
import type { Backend, Call } from './backend.ts';
import { decode, encode } from './encoding.ts';

export interface Greeting {
  readonly secret: string;
  /** Undefined for a channel. */
  readonly client?: LocalClient | undefined;
}

/** A namespace, or the id of an attempt of a transaction. */
export type Scope = string | number;

/** The arguments of the owner's operations. The guest chooses the ids of cursors and transactions. */
export interface Requests {
  call: [Scope, Call];
  /** These three open a cursor. */
  query: [cursor: number, Scope, Parameters<Database['query']>];
  live: [cursor: number, Parameters<Backend['live']>];
  changes: [cursor: number, Parameters<Backend['changes']>];
  next: [cursor: number];
  kill: [cursor: number];
  close: [cursor: number];
  changesEnd: [];
  /** The owner calls the guest's `attempt` each time that the function has to run, and commits if that succeeds. */
  transaction: [transaction: number, namespace: string, TransactOptions];
  abort: [transaction: number];
}

/** An error of an operation is part of its response, so an error of the channel always concerns the connection. */
export type Outcome = { readonly value: unknown } | { readonly error: unknown };

/** A transaction has failed with the error of its function, or of its signal. The guest has the original. */
export type TransactionEnd = 'committed' | 'function failed' | 'aborted';

/** How long a leaving side waits for the guest's running calls and open transactions. */
export const leaveMsMax = 5000;

export function answering<Args extends unknown[]>(
  run: (...args: Args) => unknown,
): (body: Uint8Array) => Promise<Uint8Array> {
  return async (body) => {
    try {
      return encode({ value: await run(...(decode(body) as Args)) } satisfies Outcome);
    } catch (error) {
      return encode({ error } satisfies Outcome);
    }
  };
}

/** @param silenceMsMax After this time without a sign of life, the channel is closed. */
export function channelOn(
  socket: Socket,
  handlers: ChannelHandlers,
  silenceMsMax: number,
): Promise<ShardChannel> {
  return openChannel(new SocketConnection(socket), {
    env: { clock: nodeClock, timers: nodeTimers, log: silentLog },
    identity: { nodeId: 0, clusterId: 'folder', role: 'embedded' },
    handlers,
    // The calls of the embedded API are limited only by memory.
    limits: {
      callsMax: 2 ** 30,
      messageBytesMax: 2 ** 29,
      bufferedBytesMax: 2 ** 30,
      helloTimeoutMs: silenceMsMax,
      deadAfterMs: silenceMsMax,
    },
  });
}

const lineBytesMax = 4096;

/** Returns the first line, or undefined if the socket closes first. The socket is left paused, with the bytes after the line. */
export function readLine(socket: Socket): Promise<string | undefined> {
  return new Promise((resolve) => {
    let received = Buffer.alloc(0);
    const take = (chunk: Buffer): void => {
      received = Buffer.concat([received, chunk]);
      const end = received.indexOf('\n');
      if (end === -1) return void (received.length > lineBytesMax && socket.destroy());
      socket.off('data', take).pause();
      if (end + 1 < received.length) socket.unshift(received.subarray(end + 1));
      resolve(received.toString('utf8', 0, end));
    };
    const fail = (): void => resolve(undefined);
    socket.on('data', take).once('error', fail).once('close', fail);
  });
}
