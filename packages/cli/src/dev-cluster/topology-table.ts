import { alignColumns } from '../render/columns.ts';

/** The displayed fields of the GET /api/admin/cluster response. */
export interface Topology {
  /** The node that served the request. */
  readonly node?: number;
  readonly shards?:
    | readonly {
        readonly shard_id: string;
        readonly leader: number | null;
        readonly ranges: readonly { readonly first: string; readonly last: string }[];
      }[]
    | undefined;
  readonly nodes: readonly {
    readonly id: number;
    readonly url?: string;
    readonly address?: string;
    readonly region?: string;
    readonly datacenter?: string;
    readonly rack?: string;
    readonly is_reachable: boolean;
    readonly role?: string;
    readonly term?: number;
    readonly commit_index?: number;
    readonly applied_index?: number;
    readonly lag_entries?: number;
    /** The members of the cluster, according to this node. */
    readonly members?: readonly { readonly id: number }[];
    readonly shards?: readonly {
      readonly shard_id: string;
      readonly lag_entries: number;
      readonly members: readonly { readonly id: number }[];
    }[];
  }[];
}

/** Formats the response of GET /api/admin/cluster as a text table. */
export function topologyTable(response: unknown): string {
  const topology = response as Topology;
  return alignColumns(
    (topology.shards?.length ?? 1) > 1 ? shardRows(topology) : nodeRows(topology),
  );
}

function nodeRows({ nodes }: Topology): string[][] {
  const rows = [['node', 'role', 'term', 'commit', 'applied', 'lag', 'url']];
  for (const node of nodes) {
    const role = node.is_reachable ? (node.role ?? '?') : 'not reachable';
    const numbers = [node.term, node.commit_index, node.applied_index, node.lag_entries];
    rows.push([
      String(node.id),
      role,
      ...numbers.map((value) => String(value ?? '')),
      node.url ?? '',
    ]);
  }
  return rows;
}

/** Renders each shard's share of the ring, its leader and its replicas. */
export function shardsTable({ nodes, shards = [] }: Topology): string {
  const rows = shards.map(({ shard_id, leader, ranges }) => {
    const tokens = ranges.reduce(
      (sum, { first, last }) => sum + parseInt(last, 16) - parseInt(first, 16),
      0,
    );
    const holders = nodes
      .filter((node) => node.shards?.some((shard) => shard.shard_id === shard_id))
      .map(({ id, region, datacenter, rack }) => {
        const place = [region, datacenter, rack].filter(Boolean).join('/');
        return place === '' ? id : `${id} (${place})`;
      });
    return [
      shard_id,
      `${((100 * tokens) / 2 ** 64).toFixed(1)} %`,
      String(leader ?? 'none'),
      holders.join(', '),
    ];
  });
  return alignColumns([['shard', 'tokens', 'leader', 'reachable replicas'], ...rows]);
}

/** The shards that a node leads. */
export function leadsOf(
  node: { readonly id: number },
  { shards = [] }: Pick<Topology, 'shards'>,
): string {
  const led = shards.filter(({ leader }) => leader === node.id);
  return led.map(({ shard_id }) => shard_id).join(' ');
}

/** Lists, for each node, the shards it leads and its total lag in log entries. */
function shardRows({ nodes, shards = [] }: Topology): string[][] {
  const rows = [['node', 'leads', 'lag', 'url']];
  for (const node of nodes) {
    const { id, is_reachable, url = '', shards: replicas = [] } = node;
    const leads = is_reachable ? leadsOf(node, { shards }) : 'not reachable';
    const lag = replicas.reduce((sum, { lag_entries }) => sum + lag_entries, 0);
    rows.push([String(id), leads, is_reachable ? String(lag) : '', url]);
  }
  const leaderless = shards.filter(({ leader }) => leader === null);
  if (leaderless.length > 0)
    rows.push(['none', leaderless.map(({ shard_id }) => shard_id).join(' '), '', '']);
  return rows;
}
