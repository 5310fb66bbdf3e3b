import { alignColumns } from '../render/columns.ts';
import { byteSize, plural } from '../render/words.ts';

/** The response of GET /api/admin/rebalance. */
export interface Balance {
  readonly state: 'balanced' | 'moving' | 'paused' | 'stuck';
  readonly ranges: readonly {
    readonly from: string;
    readonly to: string;
    readonly first: string;
    readonly last: string;
  }[];
  readonly progress?: {
    readonly entities: number;
    readonly bytes: number;
    readonly done: number;
    readonly remaining_ms?: number;
    readonly bytes_per_second?: number;
    readonly is_throttled?: boolean;
  };
  /** The running or most recent job. */
  readonly job?: {
    readonly id: number;
    readonly type: string;
    readonly state: string;
    readonly tables?: readonly string[];
  };
  readonly replicas: readonly {
    readonly shard_id: string;
    readonly type: string;
    readonly id: number;
    readonly by?: number;
  }[];
  readonly replica_progress?: {
    readonly bytes: number;
    readonly total_bytes: number;
    readonly bytes_per_second: number;
    readonly remaining_ms?: number;
  };
  readonly leaving: readonly number[];
  readonly unreachable?: readonly number[];
  readonly problem?: string;
  readonly warning?: string;
  readonly suggestions: readonly {
    readonly type: string;
    readonly from: string;
    readonly to?: string;
    readonly reason: string;
    readonly command?: string;
  }[];
}

const rowsMax = 20;

const states: Readonly<Record<Balance['state'], string>> = {
  balanced: 'The cluster is balanced.',
  moving: 'Moving data. Reads and writes continue.',
  paused: 'Paused. To continue, run: themisdb rebalance resume',
  stuck: 'Stuck; retrying every few seconds.',
};

interface BalanceTextOptions {
  readonly dryRun?: boolean;
  /** The shards that own no tokens. */
  readonly emptyShards?: readonly string[];
}

export function balanceText(
  balance: Balance,
  { dryRun = false, emptyShards = [] }: BalanceTextOptions = {},
): string {
  const { state, ranges, replicas, progress, problem, warning, suggestions } = balance;
  const { unreachable = [], replica_progress: copied } = balance;
  if (dryRun)
    return ranges.length === 0 ? 'Nothing would move.\n' : `Would move:\n${table(ranges)}`;
  const isDegraded = state === 'balanced' && unreachable.length + emptyShards.length > 0;
  const parts = [`${isDegraded ? 'Nothing is moving.' : states[state]}\n`];
  if (state === 'balanced' && emptyShards.length > 0)
    parts.push(
      `No data is placed on ${plural(emptyShards.length, 'empty shard')} (${emptyShards.join(', ')}). To give every shard its share, run: themisdb rebalance\n`,
    );
  if (problem !== undefined)
    parts.push(`${state === 'balanced' ? 'But it cannot be changed' : 'Reason'}: ${problem}\n`);
  if (warning !== undefined) parts.push(`Warning: ${warning}\n`);
  for (const id of unreachable)
    parts.push(
      `Node ${id} is not responding: start it, or run themisdb node replace ${id} --by NUMBER\n`,
    );
  const [first] = ranges;
  if (first !== undefined && progress !== undefined)
    parts.push(`Shard ${numberOf(first.from)} → ${numberOf(first.to)}: ${describe(progress)}\n`);
  if (first === undefined && progress !== undefined && balance.job?.tables !== undefined)
    parts.push(`${balance.job.tables.join(', ')}: ${describe(progress)}\n`);
  if (ranges.length > 0) parts.push(`Ranges still to move:\n${table(ranges)}`);
  if (copied !== undefined) parts.push(`Copying replicas: ${describeCopy(copied)}\n`);
  if (replicas.length > 0) parts.push(`Replicas still to place:\n${replicaTable(replicas)}`);
  for (const { reason, command } of suggestions)
    parts.push(`${reason}.${command === undefined ? '' : ` Suggested: ${command}`}\n`);
  return parts.join('');
}

function describe(progress: NonNullable<Balance['progress']>): string {
  const { done, bytes, entities, remaining_ms, bytes_per_second: rate, is_throttled } = progress;
  // Estimate the total size from the bytes moved so far and the fraction of the job that is done. This works
  // because entities are spread evenly over the token ring.
  const total = done > 0 ? byteSize(bytes / done) : 'unknown';
  const parts = [
    `${Math.floor(done * 100)}% complete (${byteSize(bytes)} / ${total})`,
    `${entities.toLocaleString('en')} entities`,
  ];
  if (rate !== undefined)
    parts.push(
      `${(rate / 1e6).toFixed(1)} MB/s${is_throttled === true ? ' (throttled because request latency has risen)' : ''}`,
    );
  return parts.join(', ') + (remaining_ms === undefined ? '' : `\nETA: ${duration(remaining_ms)}`);
}

function describeCopy(progress: NonNullable<Balance['replica_progress']>): string {
  const { bytes, total_bytes: total, bytes_per_second: rate, remaining_ms } = progress;
  const text = `${Math.floor((100 * bytes) / total)}% complete (${byteSize(bytes)} / ${byteSize(total)}), ${(rate / 1e6).toFixed(1)} MB/s`;
  return remaining_ms === undefined ? text : `${text}\nETA: ${duration(remaining_ms)}`;
}

function numberOf(shard: string): string {
  return shard.replace('shard-', '');
}

function duration(ms: number): string {
  const seconds = Math.ceil(ms / 1000);
  if (seconds >= 120) return `${Math.round(seconds / 60)} minutes`;
  return seconds === 1 ? '1 second' : `${seconds} seconds`;
}

function table(ranges: Balance['ranges']): string {
  const rows = ranges.map(({ from, to, first, last }) => [from, to, first, last]);
  return short(['from', 'to', 'first token', 'last token'], rows);
}

function replicaTable(replicas: Balance['replicas']): string {
  const rows = replicas.map(({ shard_id, type, id, by }) => {
    if (type === 'replace') return [shard_id, `from node ${id} to node ${by}`];
    if (type === 'demote') return [shard_id, `stops voting on node ${id}`];
    return [shard_id, type === 'remove' ? `removed from node ${id}` : `added on node ${id}`];
  });
  return short(['shard', 'replica'], rows);
}

function short(names: readonly string[], rows: readonly (readonly string[])[]): string {
  const shown = alignColumns([[...names], ...rows.slice(0, rowsMax).map((row) => [...row])]);
  return rows.length > rowsMax ? `${shown}  and ${rows.length - rowsMax} more\n` : shown;
}
