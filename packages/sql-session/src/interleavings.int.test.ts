// Runs interleaved statements of several sessions on ThemisDB and on PostgreSQL, as PostgreSQL's isolation tester
// does, and compares their outcomes and which of them had to wait.

import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import pg from 'pg';
import { afterAll, describe, expect, test } from 'vitest';
import { withDatabase } from '@themisdb/database/testing';
import { PostgresProcess } from '@themisdb/testing/postgres-process';
import { TestConnection } from './testing/sql-connection.ts';

const folder = mkdtempSync(join(tmpdir(), 'themis-locks-'));
const postgres = await PostgresProcess.create(folder, ['fsync=off', 'jit=off']);
const names = ['a', 'b', 'c'];
const setUp = `CREATE TABLE t (id int PRIMARY KEY, n int, code text UNIQUE);
  CREATE TABLE child (id int PRIMARY KEY, parent int REFERENCES t);
  INSERT INTO t VALUES (1, 0), (2, 0), (3, 0)`;

afterAll(async () => {
  await postgres?.end('SIGQUIT');
  rmSync(folder, { recursive: true, force: true });
});

interface Sessions {
  query(session: string, text: string): Promise<string>;
  /** Resolves when each running statement has ended or is waiting for a lock. */
  settled(running: ReadonlySet<string>): Promise<void>;
}

/** Returns a transcript. The outcome of a statement that had to wait follows the step that let it end. */
async function play(steps: readonly string[], sessions: Sessions): Promise<string> {
  await sessions.query('a', setUp);
  const running = new Set<string>();
  const transcript: string[] = [];
  for (const step of [...steps, 'c: SELECT count(*) FROM child', 'c: SELECT * FROM t']) {
    const [session, text] = [step[0]!, step.slice(3)];
    if (running.has(session)) return [...transcript, `${step}: still waiting`].join('\n');
    running.add(session);
    void sessions.query(session, text).then((outcome) => {
      running.delete(session);
      transcript[transcript.length - 1] += `\n  ${session}: ${outcome}`;
    });
    transcript.push(step);
    await sessions.settled(running);
    const [first, ...outcomes] = transcript.pop()!.split('\n');
    transcript.push([first, ...outcomes.sort()].join('\n'));
  }
  return transcript.join('\n');
}

async function onPostgres(steps: readonly string[]): Promise<string> {
  const connect = async (): Promise<pg.Client> => {
    const client = new pg.Client({
      connectionString: postgres!.url,
      types: { getTypeParser: () => String },
    });
    await client.connect();
    return client;
  };
  const monitor = await connect();
  await monitor.query(
    'SET client_min_messages = error; DROP SCHEMA IF EXISTS public, other CASCADE; CREATE SCHEMA public',
  );
  const clients = new Map<string, { client: pg.Client; pid: string; tag: string }>();
  for (const name of names) {
    const client = await connect();
    const { rows } = await client.query<{ pid: string }>('SELECT pg_backend_pid() AS pid');
    const entry = { client, pid: rows[0]!.pid, tag: '' };
    client.connection.on('commandComplete', ({ text }: { text: string }) => (entry.tag = text));
    clients.set(name, entry);
  }
  const isBlocked = async (session: string): Promise<boolean> =>
    (
      await monitor.query('SELECT WHERE pg_blocking_pids($1) <> $2', [
        clients.get(session)!.pid,
        '{}',
      ])
    ).rowCount === 1;
  try {
    return await play(steps, {
      query: (session, text) =>
        clients
          .get(session)!
          .client.query<string[]>({ text, rowMode: 'array' })
          .then(
            (results) => {
              const { fields, rows } = [results].flat().at(-1)!;
              if (fields.length === 0) return clients.get(session)!.tag;
              return rows
                .map((row) => row.join('|'))
                .sort()
                .join(', ');
            },
            async ({ code }: pg.DatabaseError) => {
              // PostgreSQL reports an error before it releases the locks. An empty query waits for that.
              await clients
                .get(session)!
                .client.query('')
                .catch(() => undefined);
              return `ERROR ${code}`;
            },
          ),
      async settled(running) {
        // A statement that ends can wake another, so the check starts again until one pass finds no change.
        for (let isSettled = false; !isSettled;) {
          const before = running.size;
          isSettled = true;
          for (const session of running) if (!(await isBlocked(session))) isSettled = false;
          isSettled &&= running.size === before;
        }
      },
    });
  } finally {
    await monitor.query(
      'SELECT pg_terminate_backend(pid, 60000) FROM unnest($1::int[]) pid WHERE pg_blocking_pids(pid) <> $2',
      [[...clients.values()].map(({ pid }) => pid), '{}'],
    );
    await Promise.all(
      [monitor, ...[...clients.values()].map(({ client }) => client)].map((each) => each.end()),
    );
  }
}

async function onThemis(steps: readonly string[], shards: number): Promise<string> {
  let transcript = '';
  await withDatabase({ shards }, async ({ open, env }) => {
    const connections = new Map(names.map((name) => [name, new TestConnection(open)]));
    transcript = await play(steps, {
      query: (session, text) =>
        connections
          .get(session)!
          .query(text)
          .catch((error: Error) => String((error.cause as Error).stack)),
      settled: () => env.timers.sleep(3000),
    });
    for (const { session } of connections.values()) session.close();
  });
  return transcript;
}

const scripts = new URL('interleavings/', import.meta.url);
describe.skipIf(postgres === undefined).each(readdirSync(scripts))('%s', (name) => {
  const scenarios = readFileSync(new URL(name, scripts), 'utf8')
    .split('\n== ')
    .slice(1)
    .map((text) => text.trim().split('\n') as [string, ...string[]]);
  test.each(scenarios)('%s', async (_, ...steps) => {
    const expected = await onPostgres(steps);
    expect(expected).not.toMatch(/still waiting|ERROR 42601|ERROR 42703/);
    for (const shards of [1, 4])
      expect(await onThemis(steps, shards), `${shards} shards`).toBe(expected);
  });
});
