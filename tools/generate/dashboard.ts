/** A time series chart of the Grafana dashboard. `$job` in an expression is the chosen cluster. */
export interface Panel {
  readonly title: string;
  /** One of Grafana's unit identifiers. */
  readonly unit: string;
  /** PromQL expressions, by legend. */
  readonly series: Readonly<Record<string, string>>;
}

const job = 'job="$job"';
const byNode = (expression: string): Panel['series'] => ({ '{{instance}}': expression });
const rateOf = (metric: string, by: string, labels = ''): string =>
  `sum by (${by}) (rate(themis_${metric}{${job}${labels}}[$__rate_interval]))`;
const quantile = (fraction: number, metric: string, labels = ''): string =>
  `histogram_quantile(${fraction}, ${rateOf(`${metric}_bucket`, 'le', labels)})`;
const largest = (metric: string, by: string): string =>
  `topk(10, sum by (${by}) (themis_${metric}{${job}}))`;
const lastCommit = `themis_shard_last_commit_timestamp_seconds{${job}}`;
const entities = ', route=~"/entit.*"';

export const panels: readonly Panel[] = [
  {
    title: 'Nodes',
    unit: 'none',
    series: { up: `sum(up{${job}})`, expected: `count(up{${job}})` },
  },
  {
    title: 'Shards in trouble',
    unit: 'none',
    series: {
      'without a leader': `min(themis_cluster_leaderless_shards{${job}})`,
      'under-replicated': `sum(min by (shard) (themis_shard_unreachable_voters{${job}}) > bool 0)`,
    },
  },
  {
    title: 'Replication lag',
    unit: 's',
    series: byNode(
      `max by (instance) (max by (shard) (${lastCommit}) - on (shard) group_right ${lastCommit})`,
    ),
  },
  {
    title: 'Requests',
    unit: 'reqps',
    series: { '{{status}}': rateOf('http_requests_total', 'status') },
  },
  {
    title: 'Latency of entity requests',
    unit: 's',
    series: {
      p50: quantile(0.5, 'http_request_duration_seconds', entities),
      p99: quantile(0.99, 'http_request_duration_seconds', entities),
    },
  },
  {
    title: 'Latency of queries',
    unit: 's',
    series: {
      p50: quantile(0.5, 'query_duration_seconds'),
      p99: quantile(0.99, 'query_duration_seconds'),
    },
  },
  { title: 'Errors', unit: 'reqps', series: { '{{code}}': rateOf('errors_total', 'code') } },
  { title: 'Slow queries', unit: 'ops', series: byNode(rateOf('slow_queries_total', 'instance')) },
  {
    title: 'Write conflicts',
    unit: 'ops',
    series: byNode(rateOf('write_conflicts_total', 'instance')),
  },
  { title: 'Free disk space', unit: 'bytes', series: byNode(`themis_disk_free_bytes{${job}}`) },
  {
    title: 'Memory',
    unit: 'bytes',
    series: byNode(`themis_process_resident_memory_bytes{${job}}`),
  },
  {
    title: 'CPU',
    unit: 'percentunit',
    series: byNode(rateOf('process_cpu_seconds_total', 'instance')),
  },
  {
    title: 'Largest collections',
    unit: 'bytes',
    series: {
      '{{namespace}}/{{collection}}': largest('collection_bytes', 'namespace, collection'),
    },
  },
  {
    title: 'Largest indexes',
    unit: 'bytes',
    series: {
      '{{namespace}}/{{collection}} {{index}}': largest(
        'index_bytes',
        'namespace, collection, index',
      ),
    },
  },
  {
    title: 'Largest shards',
    unit: 'bytes',
    series: { 'shard {{shard}}': `topk(10, max by (shard) (themis_shard_bytes{${job}}))` },
  },
  {
    title: 'RPCs between nodes',
    unit: 'ops',
    series: byNode(rateOf('shard_rpcs_total', 'instance')),
  },
  { title: 'Clock offset', unit: 's', series: byNode(`themis_clock_offset_seconds{${job}}`) },
  {
    title: 'Age of the last backup',
    unit: 's',
    series: {
      age: `time() - max(max_over_time(themis_backup_last_success_timestamp_seconds{${job}}[7d]))`,
    },
  },
];

/** Returns the text of deploy/grafana/themisdb.json. */
export function dashboardJson(): string {
  const datasource = { type: 'prometheus', uid: '${datasource}' };
  const jobs = 'label_values(themis_process_start_time_seconds, job)';
  const dashboard = {
    uid: 'themisdb',
    title: 'ThemisDB',
    schemaVersion: 39,
    refresh: '30s',
    time: { from: 'now-6h', to: 'now' },
    templating: {
      list: [
        { name: 'datasource', label: 'Data source', type: 'datasource', query: 'prometheus' },
        { name: 'job', label: 'Cluster', type: 'query', datasource, query: jobs, refresh: 1 },
      ],
    },
    panels: panels.map(({ title, unit, series }, n) => ({
      id: n + 1,
      type: 'timeseries',
      title,
      datasource,
      gridPos: { x: 8 * (n % 3), y: 8 * Math.floor(n / 3), w: 8, h: 8 },
      fieldConfig: { defaults: { unit }, overrides: [] },
      targets: Object.entries(series).map(([legendFormat, expr], i) => ({
        refId: 'AB'[i],
        expr,
        legendFormat,
      })),
    })),
  };
  return `${JSON.stringify(dashboard, undefined, 2)}\n`;
}
