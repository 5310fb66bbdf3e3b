import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import pg from 'pg';
import { afterAll, expect, test } from 'vitest';
import { PostgresProcess } from '@themisdb/testing/postgres-process';
import { needs } from '@themisdb/testing/needs';
import { names, play, scripts } from './testing/interleavings.ts';

const folder = mkdtempSync(join(tmpdir(), 'themis-locks-'));
const postgres = await PostgresProcess.create(folder, ['fsync=off', 'jit=off']);

afterAll(async () => {
  await postgres?.end('SIGQUIT');
  rmSync(folder, { recursive: true, force: true });
});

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

test.each(scripts)(
  'PostgreSQL has the outcomes stored in $name',
  needs('PostgreSQL', postgres !== undefined),
  async ({ path, preface, scenarios }) => {
    let text = preface;
    for (const { title, steps } of scenarios) {
      const transcript = await onPostgres(steps);
      expect(transcript).not.toMatch(/still waiting|ERROR 42601|ERROR 42703/);
      text += `\n== ${title}\n${transcript}\n`;
    }
    await expect(text).toMatchFileSnapshot(path);
  },
);
