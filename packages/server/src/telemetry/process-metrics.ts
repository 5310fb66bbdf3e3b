// Adds up the metrics of the processes of a node, in the text format of Prometheus.

/** These count the work of one process. All others describe the data, of which the owner has the whole picture. */
const summed =
  /^themis_(bugs|cache_(?!hit_ratio)|column_cache|cursors|engine_(gets|scans)|errors|graphql|grpc|http|index_memory|live|lock|process_(cpu|resident)|quer|run_cache|slow_queries|sql|statement|transactions)/;
/** Of these, the highest value counts. */
const highest = /^themis_sql_oldest/;

/** The comments of a metric, and the value of each of its series. */
interface Family {
  readonly comments: string[];
  readonly values: Map<string, number>;
}

export function addProcessMetrics(owner: string, sessions: readonly string[]): string {
  const families = familiesOf(owner);
  for (const [name, { comments, values }] of sessions.flatMap((text) => [...familiesOf(text)])) {
    if (!summed.test(name)) continue;
    const totals = families.get(name)?.values ?? new Map<string, number>();
    families.set(name, { comments, values: totals });
    for (const [series, value] of values) {
      const before = totals.get(series) ?? 0;
      totals.set(series, highest.test(name) ? Math.max(before, value) : before + value);
    }
  }
  return [...families.values()]
    .flatMap(({ comments, values }) => [...comments, ...[...values].map((sample) => sample.join(' '))])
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
