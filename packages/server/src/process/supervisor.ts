import { randomBytes } from 'node:crypto';
import { existsSync, mkdirSync, rmSync } from 'node:fs';
import { availableParallelism, tmpdir } from 'node:os';
import { join } from 'node:path';
import { assert } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import { checkCluster, isRouter } from '../config/cluster.ts';
import type { ServerConfig } from '../config/server-config.ts';
import { makeJsonLog } from '../env/index.ts';
import { urlOf } from '../http/transport/http-front.ts';
import { envOf } from '../node/storage/open.ts';
import type { StartOptions } from './running-server.ts';
import { once, type RunningServer, type StopOptions } from './running-server.ts';
import {
  prepareProcessFolders,
  processesOfData,
  processFolder,
} from '../node/storage/process-folders.ts';
import { processesMax } from '../config/process-ids.ts';
import {
  multiProcessError,
  multiProcessObstacle,
  processConfig,
  type MultiProcessConfig,
} from './process-config.ts';
import { SupervisedProcess } from './supervised-process.ts';

/**
 * Returns one process per two cores: a busy process needs about one extra core for the log, RocksDB and
 * garbage collection.
 */
export function processesForCores(): number {
  return Math.min(processesMax, Math.max(1, Math.floor(availableParallelism() / 2)));
}

/**
 * Resolves the setting `processes` to a number.
 *
 * @throws CONFIG_INVALID if other settings rule out several processes.
 */
export async function countProcesses(config: ServerConfig): Promise<number> {
  if (config.processes === 1) return 1;
  const obstacle =
    process.platform === 'win32'
      ? 'on Windows there can only be one'
      : multiProcessObstacle(config);
  if (obstacle !== undefined) throw multiProcessError(config, obstacle);
  if (config.processes !== 'auto') return config.processes;
  return (await processesOfData(envOf(config.data, {}).disk)) ?? processesForCores();
}

/**
 * Runs a node as several child processes. The calling process only supervises them and distributes the
 * connections on the shared port. If one child fails to start, all are stopped and its error is thrown.
 */
export async function startProcesses(
  config: MultiProcessConfig,
  { watchdog, ...options }: StartOptions,
): Promise<RunningServer> {
  assert(
    Object.values(options).every((value) => value === undefined),
    'only watchdog can be passed to other processes',
  );
  const { processes, port, cluster } = config;
  // Unix socket paths must be short, and the data folder's path may be too long.
  const sockets = join(tmpdir(), `themis-${randomBytes(8).toString('hex')}`);
  const log = makeJsonLog({ level: config.logLevel });
  const children = configsOf(config, sockets).map(
    (own) =>
      new SupervisedProcess(
        { type: 'start', config: own, sharedPort: port, sockets, watchdog },
        log,
      ),
  );
  if (!isRouter(config))
    await prepareProcessFolders(envOf(config.data, {}).disk, {
      processes,
      node: cluster.node || 1,
    });
  if (cluster.node === 0) mkdirSync(sockets, { mode: 0o700 });

  const cleanUp = (): void => {
    for (const child of children) child.kill();
    rmSync(sockets, { recursive: true, force: true });
    process.off('exit', cleanUp);
  };
  const stop = async (graceMs: number): Promise<Error | undefined> => {
    await Promise.all(children.map((child) => child.drain(graceMs)));
    const failures = await Promise.all(children.map((child) => child.close()));
    cleanUp();
    return failures.find((failure) => failure !== undefined);
  };
  process.on('exit', cleanUp);
  try {
    await Promise.all(children.map((child) => child.start()));
  } catch (error) {
    cleanUp();
    await stop(0);
    throw error;
  }
  return {
    url: urlOf(config, port),
    port,
    processes,
    get database(): never {
      throw themisError('NOT_IMPLEMENTED', {
        message: 'the database is in other processes: reach it over HTTP',
      });
    },
    reload({ cluster: { peers } }) {
      const next = { ...config, cluster: { ...cluster, peers } };
      checkCluster(next);
      configsOf(next, sockets).forEach((own, n) => children[n]!.reload(own));
    },
    stop: once(async ({ graceMs = 30_000 }: StopOptions = {}) => {
      const failure = await stop(graceMs);
      if (failure !== undefined) throw failure;
    }),
  };
}

function configsOf(config: MultiProcessConfig, sockets: string): ServerConfig[] {
  const obstacle = multiProcessObstacle(config);
  if (obstacle !== undefined) throw multiProcessError(config, obstacle);
  return Array.from({ length: config.processes }, (_, n) => {
    const hasData = existsSync(join(config.data, processFolder(n + 1), 'log'));
    return processConfig(config, { process: n + 1, sockets, hasData });
  });
}
