// The entry point of a session process: an ordinary node on a mirror, which gets its connections from its owner.
import { rmSync } from 'node:fs';
import type { Socket } from 'node:net';
import { resolve } from 'node:path';
import { isThemisError, type Log } from '@themisdb/base';
import { errorToBody } from '@themisdb/protocol';
import { makeJsonLog, makeNodeDisk, makeNodeEnv } from '../../env/index.ts';
import { guardMemory } from '../../env/memory-guard.ts';
import { limitYoungGeneration, tuneGarbageCollector } from '../../env/tune-gc.ts';
import type { HttpFront } from '../../http/transport/http-front.ts';
import { DatabaseNode } from '../../node/node.ts';
import { openFronts } from '../../node/open-fronts.ts';
import { Watchdog } from '../watchdog/watchdog.ts';
import type { Command, Report, StartCommand } from './messages.ts';

const connectPollMs = 5;

let running: { readonly node: DatabaseNode; readonly fronts: readonly HttpFront[] } | undefined;

// A terminal or a service manager signals the whole process group, but the owner directs the shutdown.
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => undefined);
process.stderr.on('error', () => undefined);
process.on('disconnect', endAtOnce);
process.on(
  'message',
  (command: Command, socket?: Socket) => void obey(command, socket).catch(fail),
);
if (!process.connected) endAtOnce();
report({ type: 'loaded' });

async function obey(command: Command, socket: Socket | undefined): Promise<void> {
  switch (command.type) {
    case 'start':
      running = await start(command);
      return report({ type: 'serving' });
    case 'connection': {
      const closed: Report = { type: 'closed', id: command.id };
      // The client may have gone while its socket was on the way.
      if (socket === undefined) return report(closed);
      socket.allowHalfOpen = true;
      socket.setNoDelay(true).once('close', () => report(closed));
      return running!.fronts[command.isSqlPort ? 1 : 0]!.adopt(socket);
    }
    case 'reload':
      return running!.node.reload(command.config);
    case 'stop': {
      const { node, fronts } = running!;
      await node.stop(fronts, command.graceMs);
      process.exit(0);
    }
  }
}

async function start(command: StartCommand): Promise<NonNullable<typeof running>> {
  const { id, config, folder, watchdog, peers, link, clusterUuid, startedMs } = command;
  tuneGarbageCollector();
  limitYoungGeneration(config.memoryBytes);
  const json = makeJsonLog({ level: () => running?.node.logLevel ?? config.logLevel });
  const log: Log = {
    write: (level, message, fields) => json.write(level, message, { process: id, ...fields }),
  };
  const onLost = (error: unknown): void => {
    log.write('error', 'a session process ends', { reason: String(error) });
    endAtOnce();
  };
  // A killed process leaves its files and its socket behind.
  for (const path of [folder, peers.find((peer) => peer.id === id)!.address])
    rmSync(path, { recursive: true, force: true });
  const ownerDisk = makeNodeDisk(resolve(config.data));
  const node = await DatabaseNode.open(
    config,
    {
      log,
      env: makeNodeEnv({ dataRoot: folder, log }),
      processes: { role: 'session', id, peers, link, clusterUuid, startedMs, ownerDisk, onLost },
    },
    watchdog ? () => new Watchdog(config, log) : undefined,
  );
  const fronts = await openFronts(config, node, { adopts: true });
  node.serveAt(command.url);
  guardMemory(config.memoryBytes, log);
  process.on('uncaughtException', node.reportFailure);
  while (node.nodes.peerOf(peers[0]!.id)?.state !== 'up')
    await node.env.timers.sleep(connectPollMs);
  return { node, fronts };
}

function fail(error: unknown): void {
  if (!isThemisError(error)) throw error;
  process.send!({ type: 'failed', error: errorToBody(error) } satisfies Report, endAtOnce);
}

/** An orderly exit would wait for other threads, and there is nothing to save. */
function endAtOnce(): void {
  process.kill(process.pid, 'SIGKILL');
}

function report(message: Report): void {
  process.send!(message, () => undefined);
}
