// Several sessions on one database, of ThemisDB or of PostgreSQL. The server's own locks tell which of them are waiting.

import { withDatabase } from '@themisdb/database/testing';
import type { SqlSession } from '../session/session.ts';
import type { ReferenceConnection } from './reference-connection.ts';
import { TestConnection } from './sql-connection.ts';

export const sessionNames: readonly string[] = ['a', 'b', 'c'];

/** A call of another interface that ThemisDB gets in place of a statement. It is a transaction of its own. */
export interface Substitute {
  readonly description: string;
  /** Acts with the role of the connection, and returns the outcome that the statement would have. */
  run(connection: TestConnection): Promise<string>;
}

export interface Sessions {
  /** See `TestConnection.query`. The outcome of a crash is its stack. */
  query(session: string, text: string, substitute?: Substitute): Promise<string>;
  /** Resolves when each of the running statements has left the set, or waits for a lock without being in a deadlock. */
  settled(running: ReadonlySet<string>): Promise<void>;
}

/** Runs `work` with new sessions on an empty database. */
export type Server = <Result>(work: (sessions: Sessions) => Promise<Result>) => Promise<Result>;

/** A waiter names its blockers every half second. */
const reportMs = 600;
/** A deadlock has been resolved after this time. */
const deadlockMs = 3000;

/** ThemisDB, in simulated time. */
export function themisServer(shards: number): Server {
  return async <Result>(work: (sessions: Sessions) => Promise<Result>) => {
    let result!: Result;
    await withDatabase({ shards }, async ({ open, env }) => {
      const connections = new Map(sessionNames.map((name) => [name, new TestConnection(open)]));
      const sessionOf = (name: string): SqlSession => connections.get(name)!.session;
      const substituted = new Set<string>();
      const findWaits = async (running: ReadonlySet<string>): Promise<Waits> => {
        await env.timers.sleep(reportMs);
        const blockersOf = (waiter: string): string[] =>
          sessionOf(waiter).activity.blockers.map(
            (id) => sessionNames.find((name) => sessionOf(name).lockSession === id) ?? id,
          );
        // A substitute does not name its blockers, so it may be in a deadlock with anyone who waits for it.
        const isUnknown = (name: string): boolean => !sessionNames.includes(name);
        if ([...running].flatMap(blockersOf).some(isUnknown)) await env.timers.sleep(deadlockMs);
        return new Map(
          [...running].map((name) => [
            name,
            substituted.has(name) ? ['unknown'] : blockersOf(name),
          ]),
        );
      };
      result = await work({
        query(name, text, substitute) {
          const connection = connections.get(name)!;
          if (substitute === undefined) substituted.delete(name);
          else substituted.add(name);
          return (substitute?.run(connection) ?? connection.query(text)).catch((error: Error) =>
            String((error.cause as Error).stack),
          );
        },
        settled: (running) => settled(running, findWaits),
      });
      for (const { session } of connections.values()) session.close();
    });
    return result;
  };
}

/** @param connections One for each session, and one for the monitor, all to the same database. */
export function postgresServer(connections: readonly ReferenceConnection[]): Server {
  const monitor = connections[sessionNames.length]!;
  const connectionOf = (name: string): ReferenceConnection =>
    connections[sessionNames.indexOf(name)]!;
  return async (work) => {
    await Promise.all(sessionNames.map((name) => connectionOf(name).discard()));
    await monitor.reset();
    const pids: string[] = [];
    for (const name of sessionNames)
      pids.push(
        await connectionOf(name).query(`SET deadlock_timeout = '50ms'; SELECT pg_backend_pid()`),
      );
    const findWaits = async (running: ReadonlySet<string>): Promise<Waits> => {
      const waits = new Map<string, readonly string[]>();
      for (const name of running) {
        const pid = pids[sessionNames.indexOf(name)];
        const blockers = await monitor.query(`SELECT unnest(pg_blocking_pids(${pid}))`);
        waits.set(
          name,
          sessionNames.filter((_, i) => blockers.split(', ').includes(pids[i]!)),
        );
      }
      return waits;
    };
    return await work({
      query: (name, text) => connectionOf(name).query(text),
      settled: (running) => settled(running, findWaits),
    });
  };
}

/** The sessions for which each running session waits. */
type Waits = ReadonlyMap<string, readonly string[]>;

async function settled(
  running: ReadonlySet<string>,
  findWaits: (running: ReadonlySet<string>) => Promise<Waits>,
): Promise<void> {
  // A statement that ends can wake another, so two passes in a row have to find the same waits.
  for (let last = ''; running.size > 0;) {
    const waits = await findWaits(running);
    const found = areAllBlocked(waits) ? JSON.stringify([...waits]) : '';
    if (found !== '' && found === last) return;
    last = found;
  }
}

/** Whether each session waits, directly or not, only for idle ones. */
function areAllBlocked(waits: Waits): boolean {
  const isBlocked = (name: string, path: readonly string[]): boolean =>
    !path.includes(name) &&
    waits.get(name)!.length > 0 &&
    waits.get(name)!.every((other) => !waits.has(other) || isBlocked(other, [...path, name]));
  return [...waits.keys()].every((name) => isBlocked(name, []));
}
