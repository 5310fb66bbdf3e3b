import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { startEtcd } from '@themisdb/testing/etcd-process';
import { PostgresProcess } from '@themisdb/testing/postgres-process';
import { CuttableProxy } from './cuttable-proxy.ts';

/** A real server in a temporary folder. */
export interface MetadataServer {
  /** The URL for `openMetadata`; it stays the same over restarts. */
  readonly url: string;
  /** Ends the server as a crash would, and keeps its data. */
  stop(): Promise<void>;
  /** Stops the server if it runs, and resolves when it serves again. */
  restart(): Promise<void>;
  /** Leaves the server running and empty. */
  wipe(): Promise<void>;
  /** Drops all responses to clients until `heal`. */
  cut(): void;
  heal(): void;
  /** Stops the server and removes its folder. */
  close(): Promise<void>;
}

type Controls = Pick<MetadataServer, 'url' | 'stop' | 'restart' | 'wipe'>;

/** Shortens etcd's election timeout, so that a single member does not wait a second to elect itself. */
const quickElection = { 'heartbeat-interval': '20', 'election-timeout': '100' };

/** Starts etcd. If it is not installed, prints a notice and returns undefined. */
export function startTestEtcd(): Promise<MetadataServer | undefined> {
  return startServer(async (folder) => {
    const member = (await startEtcd(folder, 1, { flags: quickElection }))?.members[0];
    if (member === undefined) return undefined;
    const stop = (): Promise<void> => member.end('SIGKILL');
    const restart = async (): Promise<void> => {
      await stop();
      member.restart();
      await member.untilHealthy();
    };
    const wipe = async (): Promise<void> => {
      await stop();
      rmSync(folder, { recursive: true });
      await restart();
    };
    return { url: `etcd://${member.endpoint}`, stop, restart, wipe };
  });
}

/** Starts PostgreSQL. If it is not installed, prints a notice and returns undefined. */
export function startTestPostgres(): Promise<MetadataServer | undefined> {
  return startServer(async (folder) => {
    // Disable fsync, which is safe because these tests kill only the process. Recovery would otherwise
    // sync a thousand files.
    const postgres = await PostgresProcess.create(folder, ['fsync=off']);
    if (postgres === undefined) return undefined;
    const stop = (): Promise<void> => postgres.end('SIGQUIT');
    const restart = (): Promise<void> => stop().then(() => postgres.start());
    const wipe = async (): Promise<void> => {
      if (!postgres.isRunning) await postgres.start();
      await postgres.execute('DROP SCHEMA public CASCADE; CREATE SCHEMA public');
    };
    return { url: postgres.url, stop, restart, wipe };
  });
}

async function startServer(
  start: (folder: string) => Promise<Controls | undefined>,
): Promise<MetadataServer | undefined> {
  const folder = mkdtempSync(join(tmpdir(), 'themis-metadata-'));
  const remove = (): void => rmSync(folder, { recursive: true, force: true });
  const server = await start(join(folder, 'server'));
  if (server === undefined) {
    remove();
    return undefined;
  }
  const proxy = new CuttableProxy();
  const url = new URL(server.url);
  url.port = String(await proxy.listen(Number(url.port)));
  return {
    ...server,
    url: url.href,
    cut: () => void (proxy.isCut = true),
    heal: () => void (proxy.isCut = false),
    close: async () => {
      proxy.close();
      await server.stop();
      remove();
    },
  };
}
