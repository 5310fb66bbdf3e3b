import { checkCluster, isRouter } from './config/cluster.ts';
import { checkAddresses } from './config/loopback.ts';
import type { ServerConfig } from './config/server-config.ts';
import { tuneCollector } from './env/tune-collector.ts';
import { HttpFront } from './http/wire/http-front.ts';
import { DatabaseNode, type StartOptions } from './node.ts';
import { countProcesses, startProcesses } from './processes/supervisor.ts';
import { startRouter } from './router/start-router.ts';
import { once, type RunningServer, type StopOptions } from './running-server.ts';
import { startInWorker } from './store-thread/start.ts';

export type { StartOptions } from './node.ts';
export type { RunningServer, StopOptions } from './running-server.ts';

/**
 * Opens the data and starts listening. Rejects with the errors of `open`, and with CONFIG_INVALID when a
 * port is in use.
 */
export async function startServer(
  config: ServerConfig,
  options: StartOptions = {},
): Promise<RunningServer> {
  // Checked again, because a configuration built by hand has not passed through `loadConfig`.
  checkCluster(config);
  checkAddresses(config);
  const processes = await countProcesses(config);
  return (processes === 1 ? startInThisProcess : startProcesses)({ ...config, processes }, options);
}

/** What ties one of several processes to the others. */
interface Siblings {
  /** All of them listen here, beside their own ports. */
  readonly sharedPort: number;
  /** The last requests of the others may still need the shards of this process. */
  untilAllDrained(): Promise<void>;
}

/** The settings have been checked. */
export async function startInThisProcess(
  config: ServerConfig,
  options: StartOptions,
  siblings?: Siblings,
): Promise<RunningServer> {
  // Only a server that has its process to itself runs with the watchdog.
  if (options.watchdog === true) tuneCollector();
  if (isRouter(config)) return startRouter(config, options);
  if (config.store.thread === 'worker') return startInWorker(config, options);
  const node = await DatabaseNode.open(config, options);
  const listen = (port: number): Promise<HttpFront> =>
    HttpFront.open(
      { ...config, port },
      node.env,
      (carrier) => node.handle(carrier),
      node.certificates,
    );
  let front: HttpFront;
  let shared: HttpFront | undefined;
  try {
    shared = siblings && (await listen(siblings.sharedPort));
    front = await listen(config.port);
  } catch (error) {
    await shared?.close(0);
    await node.close();
    throw error;
  }
  node.serveAt(front.url);
  return {
    url: front.url,
    port: front.port,
    database: node.database,
    reload: (next) => node.reload(next),
    stop: once(async ({ graceMs = 30_000 }: StopOptions = {}) => {
      await node.drain();
      // This also ends requests forwarded by other nodes, which the HTTP front end does not know.
      const timer = node.env.timers.after(graceMs, () => node.cutShort());
      await Promise.all([front.close(graceMs), shared?.close(graceMs)]);
      await siblings?.untilAllDrained();
      await node.close();
      timer.cancel();
    }),
  };
}
