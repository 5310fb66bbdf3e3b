import { themisError } from '@themisdb/protocol';
import type { RaftConfig } from '@themisdb/raft';
import { openMachine, type OpenMachineOptions } from '@themisdb/storage';
import type { Wal } from '@themisdb/wal';
import type { RaftTransport } from './contract.ts';
import { isSnapshotWhole, removeSnapshotFiles } from './incoming-snapshot.ts';
import { finishInstall } from './install.ts';
import { decodeMembership, firstMembership, type Membership } from './membership.ts';
import { OutgoingSnapshots } from './outgoing-snapshots.ts';
import { fetchState } from './rebuild.ts';
import type { LogReader } from './log-reader.ts';
import { logGroupsOf, ReplicaLog } from './replica-log.ts';
import { RaftReplica, type Budgets } from './replica.ts';
import { chunkBytesDefault } from './snapshot-chunks.ts';
import type { Timing } from './timing.ts';

/** What all replicas of a node have in common. */
export interface SharedOptions extends Pick<OpenMachineOptions, 'env' | 'engine'> {
  /** Opened by the caller and closed by him, after the replicas. */
  readonly wal: Wal;
  /** Sent to one peer that needs a snapshot. Default 100 MB/s. */
  readonly snapshotBytesPerSecond?: number | undefined;
  /** Default 1 MiB. */
  readonly snapshotChunkBytes?: number | undefined;
  /** Memory for records that scans have read. Default 512 MiB; 0 for none. */
  readonly pageCacheBytes?: number | undefined;
  /** Entries kept in memory for peers that are behind; one further behind gets a snapshot. Default 64 MiB. */
  readonly logCacheBytes?: number | undefined;
  /** Entries of one message to a peer; a single one may be longer. Default 1 MiB. */
  readonly messageBytesMax?: number | undefined;
  /** Entries handed to the store at once; a single one may be longer. Default 32 MiB. */
  readonly applyingBytesMax?: number | undefined;
  /** Proposed here and not applied yet: commits wait while it is more. Default 128 MiB. */
  readonly pendingBytesMax?: number | undefined;
}

export interface ReplicaOptions extends Omit<OpenMachineOptions, keyof SharedOptions> {
  /**
   * Nodes of the first voters of a new group, the same list on each of them. Ignored once the replica has
   * a membership of its own. Empty: this node waits to be added to a group. Default: this node alone.
   */
  readonly members?: readonly number[] | undefined;
  /**
   * The engine was found damaged, or is new while the log is not: it is empty, and the state is fetched
   * from a peer before anything else.
   */
  readonly rebuild?: boolean | undefined;
  /** Nodes to ask for the state, beside those with which this one is known to have shared the group. */
  readonly peers?: readonly number[] | undefined;
  /** Gives up waiting for a peer's state. */
  readonly signal?: AbortSignal | undefined;
}

/** What a replica gets from the `NodeReplicas` it belongs to. */
export interface Host {
  readonly nodeId: number;
  readonly transport: RaftTransport;
  readonly timing: Timing;
  readonly logReader: LogReader;
  readonly budgets: Budgets;
  readonly onClosed: () => void;
}

const messageBytesDefault: number = 1024 * 1024;
const applyingBytesDefault: number = 32 * 1024 * 1024;
const inflightMessagesMax = 256;
const inflightBytesMax: number = 64 * 1024 * 1024;
const snapshotIdleMs = 60_000;

/** Opens the data of one shard and makes a replica of it, which is not started yet. See `NodeReplicas.open`. */
export async function makeReplica(
  { nodeId, transport, timing, logReader, budgets, onClosed }: Host,
  options: SharedOptions & ReplicaOptions,
): Promise<RaftReplica> {
  const { env, wal, shard = 1, signal, rebuild = false } = options;
  const members = options.members ?? [nodeId];
  const firstMembers = firstMembership(members);
  const [{ store, machine }, logged] = await Promise.all([
    openMachine({ ...options, pageCacheBytes: budgets.pages }),
    logReader.read(logGroupsOf(shard)),
  ]);
  const membership = (): Membership =>
    machine.membership === undefined ? firstMembers : decodeMembership(machine.membership);
  const outgoing = new OutgoingSnapshots({
    env,
    machine,
    confState: firstMembers.confState,
    bytesPerSecond: options.snapshotBytesPerSecond ?? 100_000_000,
    chunkBytes: options.snapshotChunkBytes ?? chunkBytesDefault,
    idleMs: snapshotIdleMs,
  });
  const log = await ReplicaLog.open({
    env,
    wal,
    logged,
    shard,
    nodeId,
    firstReplicaId: members.includes(nodeId) ? nodeId : 0,
    applied: () => machine.applied,
    confState: () => membership().confState,
    isRebuilding: rebuild,
    snapshot: () => outgoing.snapshot(log.firstIndex()),
  });
  const { installing } = log.state;
  // Once an installation was begun, the state it replaces is of no use any more.
  const isLost = installing !== undefined && !(await isSnapshotWhole(env.disk, installing.file));
  // A replica that was never added to a group has had no state.
  if (isLost || (rebuild && installing === undefined && log.state.replicaId > 0)) {
    const sources = [...new Set([...sourcesOf(log, membership()), ...(options.peers ?? [])])];
    await fetchState({ env, log, shard, transport, sources, signal });
  }
  await finishInstall({ env, log, machine, shard, signal });
  await removeSnapshotFiles(env.disk, shard);
  return new RaftReplica({
    env,
    wal,
    shard,
    nodeId,
    store,
    machine,
    log,
    outgoing,
    transport,
    timing,
    membership: membership(),
    core: coreConfigOf(timing, options, log),
    budgets,
    onClosed,
  });
}

function coreConfigOf(
  timing: Timing,
  { env, messageBytesMax, applyingBytesMax }: SharedOptions,
  log: ReplicaLog,
): Omit<RaftConfig, 'id' | 'applied'> {
  return {
    electionTicks: Math.round(timing.electionMs / timing.tickMs),
    heartbeatTicks: Math.round(timing.heartbeatMs / timing.tickMs),
    storage: log,
    random: (bound) => Math.floor(env.random.float() * bound),
    asyncStorageWrites: true,
    messageBytesMax: messageBytesMax ?? messageBytesDefault,
    applyingBytesMax: applyingBytesMax ?? applyingBytesDefault,
    inflightMessagesMax,
    inflightBytesMax,
    checkQuorum: true,
    preVote: true,
    disableProposalForwarding: true,
    stepDownOnRemoval: true,
  };
}

/** The nodes with which this one may have shared the group. */
function sourcesOf({ state }: ReplicaLog, { nodes }: Membership): readonly number[] {
  const known = [...state.peers.values()].map(({ nodeId }) => nodeId);
  const all = new Set([...nodes.values(), ...known]);
  all.delete(state.nodeId);
  return [...all];
}

/** The transport of a node that is on its own. */
export const noTransport: RaftTransport = {
  send() {},
  receive() {},
  // oxlint-disable-next-line require-yield
  async *fetchSnapshot() {
    throw themisError('SNAPSHOT_GONE', { message: 'this node has no peers' });
  },
  serveSnapshot() {
    throw themisError('SNAPSHOT_GONE', { message: 'this node has no peers' });
  },
};
