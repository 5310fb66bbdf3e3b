import type { Env, Log } from '@themisdb/base';
import { nodeClock } from './node-clock.ts';
import { makeNodeDisk } from './node-disk.ts';
import { makeJsonLog } from './node-log.ts';
import { nodeRandom } from './node-random.ts';
import { nodeTimers } from './node-timers.ts';

export { makeNodeDisk } from './node-disk.ts';
export { makeJsonLog, type JsonLogOptions } from './node-log.ts';
export { nodeNetwork } from './node-network.ts';
export { KeyPassphrases } from '../config/key-passphrases.ts';
export { isPrivateFile } from '../config/private-file.ts';

export interface NodeEnvOptions {
  /** The folder to which `Env.disk` is confined. It is created if missing. */
  readonly dataRoot: string;
  /** Default: JSON lines of level `warn` and above on standard error. */
  readonly log?: Log;
}

/**
 * Creates the production `Env`: the system clock, timers, secure random numbers, and files under one
 * folder.
 */
export function makeNodeEnv(options: NodeEnvOptions): Env {
  return {
    clock: nodeClock,
    timers: nodeTimers,
    random: nodeRandom,
    disk: makeNodeDisk(options.dataRoot),
    log: options.log ?? makeJsonLog({ level: 'warn' }),
  };
}
export { writeFiles } from './write-files.ts';
