import { StateCopy } from '@themisdb/cluster';
import { isRouter } from '../config/cluster.ts';
import { planProcesses } from '../config/processes.ts';
import type { ServerConfig } from '../config/server-config.ts';
import { guardMemory } from '../env/memory-guard.ts';
import { limitYoungGeneration, tuneGarbageCollector } from '../env/tune-gc.ts';
import { withGrownCluster } from '../node/cluster/growth.ts';
import { withCurrentNames } from '../node/storage/folder-migration.ts';
import { FolderVersion } from '../node/storage/folder-version.ts';
import { envOf } from '../node/storage/open.ts';
import { DatabaseNode } from '../node/node.ts';
import { processesFolder } from '../node/node-options.ts';
import { openFronts, type ClientPort } from '../node/open-fronts.ts';
import { startRouter } from './router/start-router.ts';
import { once, type RunningServer, type StartOptions, type StopOptions } from './running-server.ts';
import { SessionProcesses } from './sessions/session-processes.ts';
import { suggestProcesses } from './sessions/suggest-processes.ts';
import { Watchdog } from './watchdog/watchdog.ts';

/** Starts a node or router in the current process. `config` must already be validated. */
export async function startInThisProcess(
  config: ServerConfig,
  options: StartOptions,
): Promise<RunningServer> {
  const { watchdog = false, ...nodeOptions } = options;
  // The watchdog option implies that the server owns the process, so it may change V8's flags.
  if (watchdog) tuneGarbageCollector();
  const plan = planProcesses(config.processes === 1 ? config : await asStored(config, options));
  if (isRouter(config)) return startRouter(config, options);
  const { memoryBytes } = plan;
  if (watchdog) limitYoungGeneration(memoryBytes);
  const sessions = plan.sessions === 0 ? undefined : new SessionProcesses(config, plan);
  const node = await DatabaseNode.open(
    sessions === undefined ? config : { ...config, memoryBytes },
    { ...nodeOptions, processes: sessions?.role },
    watchdog ? (log) => new Watchdog(config, log) : undefined,
  ).catch(async (error: unknown) => {
    await sessions?.close(0);
    throw error;
  });
  const hasOwnFolder = config.engine !== 'memory' && options.env === undefined;
  const openPorts = async (): Promise<readonly [ClientPort, ...ClientPort[]]> => {
    await node.addFirstUser();
    if (hasOwnFolder && sessions === undefined) await node.env.disk.remove(processesFolder);
    if (hasOwnFolder) await node.shareFolder();
    await sessions?.start(node, watchdog);
    return sessions === undefined ? await openFronts(config, node) : [sessions];
  };
  const ports = await openPorts().catch(async (error: unknown) => {
    await sessions?.close(0);
    await node.close();
    throw error;
  });
  const [{ url, port }] = ports;
  if (sessions === undefined) node.serveAt(url);
  const stopGuard = watchdog ? guardMemory(memoryBytes, node.env.log) : undefined;
  const isSuggested = watchdog && sessions === undefined && !node.nodes.hasOthers;
  const stopSuggesting = isSuggested
    ? suggestProcesses(planProcesses({ ...config, processes: 'auto' }).sessions, node.env.log)
    : undefined;
  // Shared state marks the errors of its background work, so the process can survive any other that has no `BugBoundary`.
  if (watchdog) process.on('uncaughtException', node.reportFailure);
  return {
    url,
    port,
    sessionProcesses: plan.sessions,
    database: node.database,
    reload(next) {
      node.reload(next);
      sessions?.reload(next);
    },
    stop: once(async ({ graceMs = 30_000 }: StopOptions = {}) => {
      await node.stop(ports, graceMs);
      stopGuard?.();
      stopSuggesting?.();
      process.off('uncaughtException', node.reportFailure);
    }),
  };
}

/** Only its folder knows whether a standalone server has become a member of a cluster. */
async function asStored(config: ServerConfig, options: StartOptions): Promise<ServerConfig> {
  if (config.engine === 'memory' || isRouter(config)) return config;
  const { disk } = envOf(config.data, options);
  const { state } = await StateCopy.open(withCurrentNames(disk, await FolderVersion.open(disk)));
  return withGrownCluster(config, state);
}
