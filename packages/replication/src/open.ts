import { themisError } from '@themisdb/protocol';
import type { RaftConfig } from '@themisdb/raft';
import { openMachine, type OpenMachineOptions } from '@themisdb/storage';
import type { Wal } from '@themisdb/wal';
import type { RaftReceiver, RaftTransport } from './contract/contract.ts';
import { isSnapshotIntact, removeSnapshotFiles } from './snapshots/incoming-snapshot.ts';
import { finishInstall } from './snapshots/install.ts';
import { decodeMembership, firstMembership, type Membership } from './log/membership.ts';
import { discardState } from './snapshots/discard.ts';
import { OutgoingSnapshots } from './snapshots/outgoing-snapshots.ts';
import { fetchState } from './snapshots/rebuild.ts';
import type { LogReader } from './log/log-reader.ts';
import type { LogStall } from './log/log-stall.ts';
import { SideloadedRuns } from './log/sideloaded-runs.ts';
import { logGroupsOf, ReplicaLog } from './log/replica-log.ts';
import { RaftReplica, type Budgets, type Ticker } from './replica/replica.ts';
import { ticksOf, type Timing } from './contract/timing.ts';

/** Options shared by all replicas of a node. */
export interface SharedOptions extends Pick<
  OpenMachineOptions,
  'env' | 'engine' | 'columnCacheBytes' | 'recentWritesBytes'
> {
  /** The caller opens the WAL, and closes it after the replicas. */
  readonly wal: Wal;
  /** An existing folder for the run files of log entries (`sideloaded-runs.ts`). By default, they are stored in the WAL. */
  readonly sideloadFolder?: string | undefined;
  /** The rate limit for sending a snapshot to one peer. Default 100 MB/s. */
  readonly snapshotBytesPerSecond?: number | undefined;
  /** Default 1 MiB. */
  readonly snapshotChunkBytes?: number | undefined;
  /**
   * Memory for entries that lagging peers may need. Older entries are read from the WAL (see `RetainedEntries`).
   * Default 64 MiB.
   */
  readonly logCacheBytes?: number | undefined;
  /** The size limit for the entries of one message. A single entry may exceed it. Default 1 MiB. */
  readonly messageBytesMax?: number | undefined;
  /** The size limit for the entries applied in one batch. A single entry may exceed it. Default 32 MiB. */
  readonly applyingBytesMax?: number | undefined;
  /** Commits wait while more than this many bytes are proposed but not applied. Default 128 MiB. */
  readonly pendingBytesMax?: number | undefined;
}

export interface ReplicaOptions extends Omit<OpenMachineOptions, keyof SharedOptions> {
  /**
   * The node ids of a new group's initial members, identical on each of them. Ignored once the replica
   * has a stored membership. If empty, this node waits to be added to a group. Default: only this node.
   */
  readonly members?: readonly number[] | undefined;
  /** Those of `members` that start as learners. Default: none. */
  readonly learners?: readonly number[] | undefined;
  /**
   * Fetches the state from a peer before starting. Set it when the engine is empty but the WAL is not,
   * because the engine was corrupt or lost.
   */
  readonly rebuild?: boolean | undefined;
  /** Further nodes to fetch the state from, in addition to the known members and peers. */
  readonly peers?: readonly number[] | undefined;
  /** Aborts the wait for a peer's state. */
  readonly signal?: AbortSignal | undefined;
}

/** The resources that `NodeReplicas` provides to each replica. */
export interface Host {
  readonly nodeId: number;
  readonly transport: RaftTransport;
  readonly timing: Timing;
  readonly logReader: LogReader;
  readonly logStall: LogStall;
  readonly budgets: Budgets;
  readonly ticker: Ticker;
  /** Called once the log has been read, and before any of it is applied. */
  readonly onLogOpened: (log: ReplicaLog) => Promise<void>;
  readonly onClosed: () => void;
}

const messageBytesDefault: number = 1024 * 1024;
const applyingBytesDefault: number = 32 * 1024 * 1024;
const inflightMessagesMax = 256;
const inflightBytesMax: number = 64 * 1024 * 1024;
const snapshotIdleMs = 60_000;

/** Opens a shard's data and builds its replica without starting it. See `NodeReplicas.open`. */
export async function makeReplica(
  { nodeId, transport, timing, logReader, logStall, budgets, ticker, onLogOpened, onClosed }: Host,
  options: SharedOptions & ReplicaOptions,
): Promise<RaftReplica> {
  const { env, wal, shard = 1, signal, sideloadFolder: folder } = options;
  const members = options.members ?? [nodeId];
  const firstMembers = firstMembership(members, options.learners);
  const opening = openMachine({ ...options, columnCacheBytes: budgets.pages });
  // A failure is reported through `opening`.
  const applied = opening.then((opened) => opened.machine.applied.index).catch(() => Infinity);
  const [{ store, machine }, logged] = await Promise.all([
    opening,
    logReader.read(logGroupsOf(shard), applied),
  ]);
  // An interrupted rebuild keeps the shards that it has completed.
  const rebuild = options.rebuild === true && machine.applied.index === 0;
  const membership = (): Membership =>
    machine.membership === undefined ? firstMembers : decodeMembership(machine.membership);
  const outgoing = new OutgoingSnapshots({
    env,
    machine,
    confState: firstMembers.confState,
    bytesPerSecond: options.snapshotBytesPerSecond ?? 100_000_000,
    chunkBytes: options.snapshotChunkBytes,
    idleMs: snapshotIdleMs,
  });
  const sideloaded =
    folder === undefined
      ? undefined
      : await SideloadedRuns.open({
          env,
          folder,
          shard,
          copies: options.engine.damage,
          watch: (writing) => logStall.watch(writing),
        });
  const log = await ReplicaLog.open({
    env,
    wal,
    sideloaded,
    logged,
    shard,
    nodeId,
    firstReplicaId: members.includes(nodeId) ? nodeId : 0,
    applied: () => machine.applied,
    confState: () => membership().confState,
    isRebuilding: rebuild,
    snapshot: () => outgoing.snapshot(log.firstIndex()),
  });
  await onLogOpened(log);
  const { installing, isDiscarded, replicaId } = log.state;
  // Once an installation has begun the old state is unusable, so a lost snapshot file forces a rebuild.
  const isLost = installing !== undefined && !(await isSnapshotIntact(env.disk, installing.file));
  // A replica that was never added to a group has no state to rebuild.
  const lacksState = isLost || (rebuild && installing === undefined && replicaId > 0);
  const installation = { env, log, machine, shard, signal, failsIfFull: options.rebuild };
  if (lacksState && isDiscarded)
    await discardState({ ...installation, nextReplica: replicaId + 1 });
  else if (lacksState) {
    const sources = [...new Set([...sourcesOf(log, membership()), ...(options.peers ?? [])])];
    await fetchState({ env, log, machine, shard, transport, sources, signal });
  }
  await finishInstall(installation);
  await removeSnapshotFiles(env.disk, shard);
  return new RaftReplica({
    env,
    wal: {
      reserve(bytes) {
        const reserving = wal.reserve(bytes);
        return reserving && logStall.watch(reserving);
      },
    },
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
    ticker,
    onClosed,
  });
}

function coreConfigOf(
  timing: Timing,
  { env, messageBytesMax, applyingBytesMax }: SharedOptions,
  log: ReplicaLog,
): Omit<RaftConfig, 'id' | 'applied'> {
  return {
    electionTicks: ticksOf(timing).election,
    heartbeatTicks: ticksOf(timing).heartbeat,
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

/** The transport of a standalone node. */
export const noTransport: RaftTransport = {
  listen() {},
  send() {},
  sendHeartbeat() {},
  // oxlint-disable-next-line require-yield
  async *fetchSnapshot() {
    throw themisError('SNAPSHOT_GONE', { message: 'this node has no peers' });
  },
};

/** The receiver of a node that has not opened its replicas yet. */
export const noReceiver: RaftReceiver = {
  receive() {},
  receiveHeartbeat() {},
  peerDown() {},
  serveSnapshot() {
    throw themisError('SNAPSHOT_GONE', { message: 'this node has just started' });
  },
};
