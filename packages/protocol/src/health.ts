import type { DiskSpace } from './sizes.ts';

/** The fields of GET /api/admin/cluster that the health checks read. */
export interface CheckedTopology {
  readonly shards: readonly { readonly shard_id: string; readonly leader: number | null }[];
  readonly nodes: readonly CheckedNode[];
}

export interface CheckedNode {
  readonly id: number;
  readonly is_reachable: boolean;
  readonly version?: string | undefined;
  readonly readiness?: string | undefined;
  readonly reason?: string | undefined;
  readonly sync_ms?: number | undefined;
  readonly failure?: string | undefined;
  readonly lag_ms?: number | undefined;
  readonly is_full?: boolean | undefined;
  readonly disk?: DiskSpace | undefined;
  readonly clock_offset_ms?: number | undefined;
  readonly retention_held_ms?: number | undefined;
  readonly certificate_days?: number | undefined;
  readonly damaged?: number | undefined;
  readonly processes?: { readonly wanted: number; readonly up: number } | undefined;
  readonly shards?:
    | readonly { readonly shard_id: string; readonly members?: readonly Member[] | undefined }[]
    | undefined;
}

interface Member {
  readonly id: number;
  readonly is_voter: boolean;
}

/** Data of which a node has a damaged file. */
export interface DamageBody {
  /** Such as `table "orders"`. */
  readonly data: string;
  readonly namespace?: string | undefined;
  /** Absent for the files of RocksDB, which all shards share. */
  readonly shard_id?: string | undefined;
  readonly file: string;
  /** Whether no other node can supply the damaged part. */
  readonly is_lost: boolean;
}

export interface IntegrityBody {
  readonly damage: readonly DamageBody[];
  /** The number of damaged ranges that the node has fetched since its start. */
  readonly repairs: number;
  readonly is_scrubbing: boolean;
  /** The end of the last complete scrub since the start, in milliseconds since 1970. */
  readonly scrubbed_ms?: number | undefined;
}

export interface NodeIncidents extends IntegrityBody {
  readonly id: number;
  /** The restarts within 30 minutes. At most three are counted. */
  readonly restarts: number;
  /** The share of server errors among the requests of the last five minutes, if there were some before that too. */
  readonly server_error_share: number;
  /** The numbers of audit events within 15 minutes. */
  readonly events: Readonly<Record<string, number>>;
  readonly audit_unsent: number;
}

/** The response of GET /api/admin/incidents. */
export interface IncidentsBody {
  readonly nodes: readonly NodeIncidents[];
  readonly unreachable: readonly number[];
}

/** The names of the checks. Each has a runbook of that name, and most have an alert. */
export type HealthCheck =
  | 'ShardWithoutLeader'
  | 'ReplicaFailed'
  | 'DataDamaged'
  | 'NodeDown'
  | 'NodeNotReady'
  | 'ProcessDown'
  | 'ReplicationLag'
  | 'DiskStalled'
  | 'DiskSlow'
  | 'DiskFilling'
  | 'ClockOffset'
  | 'RetentionHeld'
  | 'CertificateExpiringSoon'
  | 'MixedVersions';

/** A problem of a cluster. */
export interface HealthFinding {
  readonly check: HealthCheck;
  /** `critical`: some requests fail, or soon will. */
  readonly severity: 'warning' | 'critical';
  /** The node, the shards or the versions concerned. Empty if all shards lack a leader. */
  readonly subject: string;
  /** The figure in the title, for translations. For `NodeDown`, the number of further nodes that may fail. */
  readonly value: number;
  readonly title: string;
  /** The consequences and the remedy. */
  readonly advice: string;
}

const lagMsMax = 5000;
const freeShareLow = 0.1;
const freeShareCritical = 0.03;
const certificateDaysLow = 30;
const certificateDaysCritical = 3;

const slowSyncMsMin = 100;
const slowSyncFactor = 10;

/** Whether a disk is slow, and far slower than another. The arguments are their times for a durable write, if known. */
export function isFarSlower(syncMs: number | undefined, otherMs: number | undefined): boolean {
  if (syncMs === undefined || otherMs === undefined) return false;
  return syncMs >= slowSyncMsMin && syncMs >= slowSyncFactor * otherMs;
}

/** Returns the problems of a cluster, critical ones first. Both `themisdb doctor` and the console show them. */
export function checkHealth(topology: CheckedTopology): HealthFinding[] {
  const { nodes } = topology;
  return [
    ...leaderless(topology),
    ...nodes.flatMap((node) => (node.is_reachable ? findingsOf(node) : [nodeDown(node, topology)])),
    ...slowDisks(nodes),
    ...mixedVersions(nodes),
  ].sort((a, b) => Number(b.severity === 'critical') - Number(a.severity === 'critical'));
}

function leaderless({ shards }: CheckedTopology): HealthFinding[] {
  const names = shards.filter(({ leader }) => leader === null).map(({ shard_id }) => shard_id);
  if (names.length === 0) return [];
  const subject =
    names.length === shards.length
      ? ''
      : names.slice(0, 8).join(', ') + (names.length > 8 ? ', …' : '');
  return [
    {
      check: 'ShardWithoutLeader',
      severity: 'critical',
      subject,
      value: names.length,
      title: subject === '' ? 'There is no leader' : `No leader for ${subject}`,
      advice: 'Writes are unavailable until a majority of the replicas can reach each other.',
    },
  ];
}

function nodeDown({ id, reason }: CheckedNode, topology: CheckedTopology): HealthFinding {
  const spare = spareNodes(id, topology);
  const advice =
    spare < 0
      ? 'A shard has no responding majority, so its writes may fail. Restart the node, or check the network.'
      : spare === 0
        ? 'If one more fails, writes will stop. Restart or replace the node.'
        : `Reads and writes continue. The cluster can tolerate the loss of ${spare} more. Restart or replace the node.`;
  const severity = spare < 0 ? 'critical' : 'warning';
  return {
    check: 'NodeDown',
    severity,
    subject: String(id),
    value: spare,
    title:
      reason === undefined
        ? `Node ${id} is not responding`
        : `The connection is refused, because ${reason}`,
    advice,
  };
}

/** Returns how many more voters the weakest shard of a node can lose; negative if it has lost its majority. */
function spareNodes(id: number, { nodes, shards }: CheckedTopology): number {
  const up = new Set(
    nodes.filter((node) => node.is_reachable && node.failure === undefined).map((node) => node.id),
  );
  const replicas = nodes.flatMap((node) => node.shards ?? []);
  const known = new Set(replicas.map(({ shard_id }) => shard_id));
  // No responding node holds this shard.
  if (shards.some(({ shard_id }) => !known.has(shard_id))) return -1;
  const groups = replicas.map(({ members = [] }) => members.filter(({ is_voter }) => is_voter));
  const own = groups.filter((voters) => voters.some((voter) => voter.id === id));
  return (own.length > 0 ? own : groups).reduce((least, voters) => {
    const majority = Math.floor(voters.length / 2) + 1;
    return Math.min(least, voters.filter((voter) => up.has(voter.id)).length - majority);
  }, nodes.length);
}

function findingsOf(node: CheckedNode): HealthFinding[] {
  const {
    id,
    failure,
    readiness,
    reason,
    lag_ms = 0,
    disk,
    clock_offset_ms,
    retention_held_ms,
    certificate_days: days,
    processes,
  } = node;
  const found: HealthFinding[] = [];
  const add = (
    check: HealthCheck,
    isCritical: boolean,
    value: number,
    title: string,
    advice: string,
  ): void => {
    found.push({
      check,
      severity: isCritical ? 'critical' : 'warning',
      subject: String(id),
      value,
      title,
      advice,
    });
  };
  if (failure !== undefined)
    add('ReplicaFailed', true, 0, `Node ${id} has stopped a replica`, failure);
  else if (readiness === 'stalled')
    add(
      'DiskStalled',
      true,
      0,
      `The disk of node ${id} has stalled`,
      `The node refuses statements, because ${reason}. Check its disk or volume.`,
    );
  else if (reason !== undefined) add('NodeNotReady', false, 0, `Node ${id} is not ready`, reason);
  else if (lag_ms > lagMsMax) {
    const seconds = Math.round(lag_ms / 1000);
    add(
      'ReplicationLag',
      false,
      seconds,
      `Node ${id} is ${seconds} s behind`,
      'It will catch up automatically. Reads that need the latest data wait for it or go to another node.',
    );
  } else if (readiness === 'catching-up' || readiness === 'stopping')
    add(
      'NodeNotReady',
      false,
      0,
      `Node ${id} is not ready (${readiness})`,
      'This is normal while a node starts, joins or stops. If it lasts, read the log of the node.',
    );
  if (processes !== undefined && processes.up < processes.wanted)
    add(
      'ProcessDown',
      processes.up === 0,
      processes.up,
      `Only ${processes.up} of the ${processes.wanted} session processes of node ${id} respond`,
      'A process that has ended is replaced automatically. The log of the node gives the reason.',
    );
  if (node.damaged !== undefined)
    add(
      'DataDamaged',
      true,
      node.damaged,
      `Node ${id} has damaged files`,
      'Run "themisdb doctor" as an administrator to see which data they hold.',
    );
  const free = disk === undefined ? 1 : disk.free_bytes / disk.total_bytes;
  if (free < freeShareLow || (disk !== undefined && node.is_full === true)) {
    const percent = Math.floor(100 * (1 - free));
    add(
      'DiskFilling',
      free < freeShareCritical,
      percent,
      `The disk of node ${id} is ${percent} % full`,
      'Writes fail when it is full. Enlarge it, add a node, or delete data; "themisdb sizes" shows what takes the space.',
    );
  }
  if (clock_offset_ms !== undefined) {
    const seconds = Math.round(Math.abs(clock_offset_ms) / 100) / 10;
    add(
      'ClockOffset',
      false,
      seconds,
      `The clock of node ${id} is off by ${seconds} s`,
      'The node keeps serving by cluster time. Repair the time synchronization (NTP) of its machine.',
    );
  }
  if (retention_held_ms !== undefined)
    add(
      'RetentionHeld',
      false,
      0,
      `Node ${id} is holding back retention`,
      'After downtime or a jump of the clock, expired data is kept for a while. If the time is correct, run "themisdb clock confirm".',
    );
  if (days !== undefined && days < certificateDaysLow)
    add(
      'CertificateExpiringSoon',
      days < certificateDaysCritical,
      days,
      `The certificate of node ${id} ${days < 0 ? 'has expired' : `expires in ${days} d`}`,
      'Other nodes and clients refuse an expired certificate. Renew it with "themisdb secure --in FOLDER --renew".',
    );
  return found;
}

function slowDisks(nodes: readonly CheckedNode[]): HealthFinding[] {
  return nodes
    .filter(({ sync_ms }) => nodes.some((other) => isFarSlower(sync_ms, other.sync_ms)))
    .map(({ id, sync_ms = 0 }) => ({
      check: 'DiskSlow',
      severity: 'warning',
      subject: String(id),
      value: sync_ms,
      title: `The disk of node ${id} needs ${sync_ms} ms for a write`,
      advice:
        'The node leaves the leadership to those with faster disks, but may fall behind. Check its disk or volume.',
    }));
}

function mixedVersions(nodes: readonly CheckedNode[]): HealthFinding[] {
  const versions = [...new Set(nodes.flatMap(({ version }) => version ?? []))].sort();
  if (versions.length <= 1) return [];
  const subject = versions.join(', ');
  return [
    {
      check: 'MixedVersions',
      severity: 'warning',
      subject,
      value: versions.length,
      title: 'The nodes run different versions',
      advice: `${subject}. This is normal during a rolling upgrade. Finish by upgrading all nodes.`,
    },
  ];
}
