import { readFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { themisError } from '@themisdb/protocol';
import { isRouter } from './cluster.ts';
import { memoryBytesMin, processMemoryBytes } from './memory.ts';
import type { ServerConfig } from './server-config.ts';

/** `auto` leaves at least this much memory to each process. */
const autoMemoryBytes = 2 ** 30;
const autoCoresMin = 4;
const processesMax = 64;

/** How a node divides itself into processes. */
export interface ProcessPlan {
  /** The number of session processes, or 0 for a node of one process. */
  readonly sessions: number;
  /** The memory of each process, the owner included. */
  readonly memoryBytes: number;
}

interface Machine {
  readonly cores: number;
  readonly platform: NodeJS.Platform;
}

function readGroup(name: string): string {
  try {
    return readFileSync(`/sys/fs/cgroup/${name}`, 'utf8');
  } catch {
    return '';
  }
}

/** In Node.js 20, `availableParallelism` ignores the CPU quota of a container, in both versions of control groups. */
export function availableCores(
  cores: number = availableParallelism(),
  read: (name: string) => string = readGroup,
): number {
  const limit =
    read('cpu.max') || `${read('cpu/cpu.cfs_quota_us')} ${read('cpu/cpu.cfs_period_us')}`;
  const [quota = 0, period = 0] = limit.split(/\s+/).map(Number);
  return quota > 0 && period > 0 ? Math.min(cores, Math.ceil(quota / period)) : cores;
}

/**
 * Resolves the setting `processes`. `auto` means one process wherever several cannot run.
 * @throws CONFIG_INVALID
 */
export function planProcesses(
  config: ServerConfig,
  machine: Machine = { cores: availableCores(), platform: process.platform },
): ProcessPlan {
  const { processes } = config;
  const totalBytes = processMemoryBytes(config.memoryBytes);
  const obstacle = obstacleTo(config, machine);
  const fitting = Math.min(
    machine.cores - 1,
    Math.floor(totalBytes / autoMemoryBytes) - 1,
    processesMax,
  );
  const automatic = obstacle === undefined && machine.cores >= autoCoresMin ? fitting : 1;
  const sessions = processes === 'auto' ? automatic : processes;
  if (sessions <= 1) return { sessions: 0, memoryBytes: totalBytes };
  const memoryBytes = Math.floor(totalBytes / (sessions + 1));
  if (obstacle !== undefined) throw refusal(config, obstacle);
  if (memoryBytes >= memoryBytesMin) return { sessions, memoryBytes };
  const neededMiB = ((sessions + 1) * memoryBytesMin) / 2 ** 20;
  throw refusal(config, `with their owner, they need a memoryBytes of at least ${neededMiB}MiB`);
}

function obstacleTo(config: ServerConfig, { platform }: Machine): string | undefined {
  if (platform === 'win32') return 'several processes cannot run on Windows';
  if (config.engine === 'memory') return 'with engine memory, processes have no files to share';
  if (isRouter(config)) return 'a router has one process, so start several routers instead';
  return config.cluster.node === 0 ? undefined : 'a member of a cluster has one process';
}

function refusal({ processes }: ServerConfig, why: string): Error {
  return themisError('CONFIG_INVALID', { message: `processes is ${processes}, but ${why}` });
}

/** The limits of one session process. The owner counts the connections, and the other totals are divided. */
export function limitsOfSession(
  { limits }: ServerConfig,
  { sessions }: ProcessPlan,
): ServerConfig['limits'] {
  const share = (total: number): number => Math.ceil(total / sessions);
  return {
    ...limits,
    // The owner has waited already when it stops the process.
    stopDelayMs: 0,
    pendingLoginsMax: share(limits.pendingLoginsMax),
    streamsMax: share(limits.streamsMax),
    liveStreamsMax: share(limits.liveStreamsMax),
    liveQueriesMax: share(limits.liveQueriesMax),
    cursorsMax: share(limits.cursorsMax),
    transactionsMax: share(limits.transactionsMax),
  };
}
