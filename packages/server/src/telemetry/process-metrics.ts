// The metrics of a node with several processes.
import type { OwnerLink } from '@themisdb/cluster';
import type { Mirrors } from '@themisdb/kv';
import type { MetricsRegistry } from './metrics-registry.ts';

/** These count the work of one process. All others describe the data, of which the owner has the whole picture. */
const summed =
  /^themis_(bugs|cache_(?!hit_ratio)|column_cache|cursors|engine_(gets|scans)|errors|graphql|grpc|http|index_memory|live|lock|owner|process_(cpu|resident)|quer|run_cache|slow_queries|sql|statement|transactions)/;
/** These too, but only if the caller may see them, so that the owner has included them. */
const ofNamespaces = /^themis_namespace_/;
/** Of these, the highest value counts. */
const highest = /^themis_sql_oldest/;

/** The comments of a metric, and the value of each of its series. */
interface Family {
  readonly comments: string[];
  readonly values: Map<string, number>;
}

/** An owner has `mirrors`, and a session process has an `owner`. A node of one process has none of these metrics. */
export function watchProcesses(
  registry: MetricsRegistry,
  mirrors: Mirrors | undefined,
  owner: Pick<OwnerLink, 'counts'> | undefined,
): void {
  if (owner !== undefined) {
    const { counts } = owner;
    registry.counted(
      'themis_owner_calls_total',
      'Calls of the session processes to their owner, other than reads.',
      () => counts.calls,
    );
    registry.counted(
      'themis_owner_reads_total',
      'Calls of the session processes for keys that only their owner can read.',
      () => counts.reads,
    );
  }
  if (mirrors === undefined) return;
  registry.gauge(
    'themis_session_processes',
    'Session processes that follow the feed.',
    () => mirrors.stats.mirrors,
  );
  registry.counted(
    'themis_feed_bytes_total',
    'Bytes that were written to the feed of the session processes.',
    () => mirrors.stats.feedBytes,
  );
}

/** Adds up metrics in the text format of Prometheus. */
export function addProcessMetrics(owner: string, sessions: readonly string[]): string {
  const families = familiesOf(owner);
  for (const [name, { comments, values }] of sessions.flatMap((text) => [...familiesOf(text)])) {
    if (!(ofNamespaces.test(name) ? families.has(name) : summed.test(name))) continue;
    const totals = families.get(name)?.values ?? new Map<string, number>();
    families.set(name, { comments, values: totals });
    for (const [series, value] of values) {
      const before = totals.get(series) ?? 0;
      totals.set(series, highest.test(name) ? Math.max(before, value) : before + value);
    }
  }
  return [...families.values()]
    .flatMap(({ comments, values }) => [
      ...comments,
      ...[...values].map((sample) => sample.join(' ')),
    ])
    .map((line) => `${line}\n`)
    .join('');
}

function familiesOf(text: string): Map<string, Family> {
  const families = new Map<string, Family>();
  let family: Family = { comments: [], values: new Map() };
  for (const line of text.split('\n').filter((each) => each !== '')) {
    const name = /^# HELP (\S+)/.exec(line)?.[1];
    if (name !== undefined) families.set(name, (family = { comments: [], values: new Map() }));
    const valueAt = line.lastIndexOf(' ');
    if (line.startsWith('#')) family.comments.push(line);
    else family.values.set(line.slice(0, valueAt), Number(line.slice(valueAt)));
  }
  return families;
}
