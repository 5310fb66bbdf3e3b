// docs/performance.md: the results that matter to a user, in plain words. bench/results/README.md has all of them.
import { plot, plotRatios } from './plot.ts';
import { ratioOf, isOurs, table, verdictOf, withUnit } from './report.ts';
import { load } from './stored.ts';
import type { Result } from './workload.ts';

/** Names a stored result for the page. It is compared with the first peer, unless one is given. */
type Case = readonly [label: string, workload: string, what: string, peer?: string];

interface Topic {
  readonly title: string;
  readonly text: string;
  readonly cases: readonly Case[];
}

/** The README compares these with PostgreSQL, and names the interface through which ThemisDB was measured. */
const headlines: readonly (readonly [Case, through: string])[] = [
  [['The queries of applications', 'applications', 'geometric mean'], 'SQL, from `pg`'],
  [['The same, on a young server', 'applications', 'young server'], 'SQL, from `pg`'],
  [['An ORM’s request', 'orm', 'rate'], 'SQL, from pgbench'],
  [['Lookup by key, prepared', 'pgbench', 'lookup, prepared'], 'SQL, from pgbench'],
  [['Transaction (TPC-C)', 'tpcc', 'rate'], 'SQL, from go-tpc'],
  [['Load a table', 'bulk', 'load, narrow rows'], '`COPY`, from psql'],
  [['Analytics (TPC-H), first run', 'tpch', 'first runs'], 'SQL'],
  [['Analytics (TPC-H), cached', 'tpch', 'geometric mean'], 'SQL'],
  [['Read documents concurrently', 'point-read', 'one request each'], 'our client’s `get`'],
  [['Write documents concurrently', 'durable-write', 'one request each'], 'our client’s `put`'],
];

const capacity = (what: string): string => `${what}: computed capacity over one node`;

/** The README gives these of a cluster. */
const clusterHeadlines: readonly Case[] = [
  ['Pages on three nodes', 'cluster-sql', capacity('pages on 3x1')],
  ['Pages on nine nodes', 'cluster-sql', capacity('pages on 9x10')],
  ['Transactions on three nodes', 'cluster-sql', capacity('transactions on 3x1')],
  ['Transactions on nine, with shard keys', 'cluster-sql', capacity('transactions on 9x10-keyed')],
  ['Failover from a killed leader, p99', 'failover', 'killed, p99'],
  ['Failover from a frozen leader, p99', 'failover', 'frozen, p99'],
  ['Split a shard under load', 'split', 'rate'],
];

/** The plot compares these with PostgreSQL. */
const plotted: readonly Case[] = [
  ...headlines.map(([each]) => each),
  ['Transaction (TPC-B)', 'pgbench', 'TPC-B, prepared'],
  ['Graph, three hops in AQL', 'traversal', '3 hops, AQL'],
  ['Nearest vectors', 'vector-search', 'ten nearest', 'pgvector'],
  ['Nearest vectors of one topic', 'vector-search', 'one topic, 6 %', 'pgvector'],
];

const applications: Topic = {
  title: 'The queries of applications',
  text: 'CPU time of 300 statements, most of them written by five ORMs, on the schemas of three open-source applications. A third of them also run under each of three policies. A *cliff* is a case that takes over five times PostgreSQL’s time, plus 1 ms; [their causes are known](explanation/query-plans.md#statements-that-cost-more-than-in-postgresql). Nothing is tuned for Spirit.\n\n![The ratios of all cases](images/applications.svg)',
  cases: [
    ['Geometric mean', 'applications', 'geometric mean'],
    ['The same in a server’s first thousand executions', 'applications', 'young server'],
    ['Worst statement', 'applications', 'worst statement'],
    ['Cliffs', 'applications', 'cliffs'],
    ['Four shards, a sample: geometric mean', 'applications', 'geometric mean, 4 shards'],
    ['Four shards, a sample: cliffs', 'applications', 'cliffs, 4 shards'],
    ['django-helpdesk: geometric mean', 'applications', 'geometric mean, helpdesk'],
    ['django-helpdesk: cliffs', 'applications', 'cliffs, helpdesk'],
    ['Spirit: geometric mean', 'applications', 'geometric mean, spirit'],
    ['Spirit: cliffs', 'applications', 'cliffs, spirit'],
  ],
};

const topics: readonly Topic[] = [
  {
    title: 'SQL',
    text: 'pgbench has 16 clients, Django, Optuna and purchases have one, and the other transactions have eight. Analytic queries read a cache of columns, which their first run fills; their figures are geometric means of CPU time. Loads count CPU time per row.',
    cases: [
      ['Lookup by key, prepared', 'pgbench', 'lookup, prepared'],
      ['TPC-B transaction, prepared', 'pgbench', 'TPC-B, prepared'],
      ['TPC-C on one warehouse, by go-tpc', 'tpcc', 'rate'],
      ['sysbench’s `oltp_read_write`', 'sysbench', 'rate'],
      ['An ORM’s request, with literals', 'orm', 'rate'],
      ['A job queue with `SKIP LOCKED`', 'queue', 'rate'],
      ['A page of Django’s admin site, CPU time', 'django', 'CPU time'],
      ['A trial of Optuna, CPU time', 'optuna', 'CPU time'],
      ['A server’s first 1,000 purchases', 'young-server', 'purchase, first thousand'],
      ['Write with a trigger', 'trigger', 'with the trigger'],
      ['Load a table', 'bulk', 'load, narrow rows'],
      ['Build an index', 'bulk', 'index build, wide rows'],
      ['TPC-H at scale 0.1, cached', 'tpch', 'geometric mean'],
      ['TPC-H at scale 0.1, cached', 'tpch', 'against DuckDB'],
      ['TPC-H at scale 0.1, first run', 'tpch', 'first runs'],
      ['TPC-H at scale 1, first run', 'tpch-large', 'first runs'],
    ],
  },
  {
    title: 'Many rows at once',
    text: 'CPU time per row, on 100,000 orders with a foreign key and four indexes. [Batches and deletions cannot become level](internals/sorted-runs.md#where-postgresql-does-less).',
    cases: [
      ['Restore a dump', 'many-rows', 'restore, serial key'],
      ['Add a foreign key', 'many-rows', 'new foreign key, serial key'],
      ['Change a column’s type', 'many-rows', 'change of a type, serial key'],
      ['Update all rows', 'many-rows', 'UPDATE of all rows, serial key'],
      ['`UPDATE … FROM`', 'many-rows', 'UPDATE … FROM, serial key'],
      ['Delete with a cascade', 'many-rows', 'DELETE of the parents, serial key'],
      ['Prisma’s `createMany` of 1,000', 'many-rows', 'batches of Prisma, serial key'],
      ['Upserts of 1,000', 'many-rows', 'batches of upserts, serial key'],
    ],
  },
  {
    title: 'Embedded, on disk',
    text: 'CPU time of a young program that uses `open()` and `db.sql` on an issue tracker, with 5,000 rows unless another number is given. PostgreSQL’s time includes its client. Inserts are a fifth of a second apart, and their time includes that of the idle database. Without live queries, a peer reads the changed page once. SQLite is much cheaper throughout. [The cost of a request](internals/request-path.md) explains where the work goes.',
    cases: [
      ...(['PostgreSQL', 'PGlite', 'SQLite'] as const).flatMap((peer): Case[] => [
        ['Read by key', 'embedded', 'read, SQL, 5000 rows', peer],
        ['A page with two joins', 'embedded', 'page, SQL, 5000 rows', peer],
        ['Insert', 'embedded', 'insert, SQL, 5000 rows', peer],
        ['Transaction of three statements', 'embedded', 'transaction, SQL, 5000 rows', peer],
        ['A row of a batch of 1,000', 'embedded', 'row of a batch, SQL, 5000 rows', peer],
        ['Start on an existing folder', 'embedded', 'start, SQL, 5000 rows', peer],
      ]),
      ['The page with Drizzle', 'embedded', 'page, Drizzle, 5000 rows'],
      ['100,000 rows: read by key', 'embedded', 'read, SQL, 100000 rows'],
      ['100,000 rows: the page', 'embedded', 'page, SQL, 100000 rows'],
      ['100,000 rows: insert', 'embedded', 'insert, SQL, 100000 rows'],
      [
        'Insert with 100 live queries of one page',
        'embedded',
        'insert with 100 subscribers to one page, SQL, 5000 rows',
      ],
    ],
  },
  {
    title: 'One page through each protocol',
    text: 'CPU time of a server and its client for the same page. PostgreSQL is always asked through `pg`.',
    cases: ['pg', 'SDK', 'HTTP', 'GraphQL', 'gRPC'].map((name): Case => [
      name === 'pg' ? '`pg`' : name,
      'embedded',
      `page through ${name}`,
    ]),
  },
  {
    title: 'Embedded, in tests',
    text: 'CPU time of [a database in memory](how-to/test.md).',
    cases: [
      ['Start, and run the first query', 'test-suite', 'first query, empty'],
      ['200 tests, each on its own copy', 'test-suite', '200 tests, each on a copy'],
    ],
  },
  {
    title: 'Documents',
    text: 'A million documents of 250 bytes, through each system’s client for Node.js. Times are CPU time per document, with a cold cache and 32 MiB for a query.',
    cases: [
      ['Read by key, many at once', 'point-read', 'one request each'],
      ['Query by key, one at a time', 'lookup', 'by key, one at a time'],
      ['Durable write', 'durable-write', 'one request each'],
      ['Import with two indexes', 'import', 'two indexes'],
      ['Filter and sum, cached', 'scan', 'filter, count and sum'],
      ['Scan, uncached', 'spill', 'cold scan'],
      ['Scattered reads, uncached', 'spill', 'scattered reads'],
      ['Update in batches, uncached', 'spill', 'update in batches'],
    ],
  },
  {
    title: 'Graphs, vectors, texts, series and places',
    text: 'CPU time of SQL with parameters, on WordNet, a million flights and 42,000 postal codes. PostgreSQL ranks by `ts_rank`, and under a policy it cannot use its text index. [Further searches, policies and shards](../bench/results/README.md#graphs-vectors-texts-series-and-places) are measured too, and [the losses have known causes](explanation/slow-searches.md).',
    cases: [
      ['Ten best texts by BM25, all words', 'text-search', 'BM25, all words'],
      ['The same under a policy', 'text-search', 'BM25, all words, under a policy'],
      ['The same on four shards', 'text-search', 'BM25, all words, 4 shards'],
      ['Ten best texts by BM25, any word', 'text-search', 'BM25, any word'],
      ['Ten nearest vectors', 'vector-search', 'ten nearest'],
      ['The same of 385,000', 'large-vector-index', 'ten nearest, cached'],
      ['Exact vector search', 'vector-search', 'exact search'],
      ['`COPY` of a vector', 'vector-search', 'COPY of a vector'],
      ['Hybrid search by rank fusion', 'hybrid-search', 'rank fusion'],
      ['Three hops in AQL', 'traversal', '3 hops, AQL'],
      ['The same under a policy', 'traversal', '3 hops, AQL, under a policy'],
      ['Three hops by `traverse()`', 'traversal', '3 hops, traverse()'],
      ['Weekly averages', 'series-queries', 'weekly averages by tag, beside a table'],
      ['`COPY` of a point', 'series-queries', 'COPY of a point'],
      ['Ten nearest places', 'geo', 'ten nearest'],
    ],
  },
  {
    title: 'SQL in a cluster',
    text: 'Connections are spread evenly. The pages are Gitea’s, on a tenth of the rows. A capacity is **computed**: the CPU time of a lone node, just before and after, over that of the busiest one. Each node gets as many connections as the lone one. The nodes of a cluster crowd two cores, and have run for less time than the lone node, which lowers the capacities. Those computed from [function calls](../bench/results/README.md#sql-in-a-cluster) are steadier, and higher for transactions, but leave out the kernel and RocksDB. The tables are [whole](how-to/whole-tables.md), unless they are divided or have shard keys (*keyed*). PostgreSQL has two synchronous standbys, which also serve reads.\n\nPages gain most. Short transactions gain little or nothing, even with shard keys: three replicas apply every commit, and with ten shards, nearly every statement and commit crosses to a leader on another node. Tables that are divided without a shard key serve less than one node.\n\n![The computed capacity of clusters](images/cluster-sql.svg)',
    cases: [
      ...['lookup', 'page with joins', 'ORM request', 'new order', 'function with ten updates'].map(
        (name): Case => [
          `Round trips: ${name}`,
          'cluster-sql',
          `${name} on 3x1: round trips, worst node`,
        ],
      ),
      [
        'Round trips: page of divided tables, beside a writer',
        'cluster-sql',
        'page beside a writer on 3x8-divided: round trips, worst node',
      ],
      ...['lookup', 'pages', 'ORM request', 'new order'].map((name): Case => [
        `CPU time of three nodes: ${name}`,
        'cluster-sql',
        `${name} on 3x1: CPU time of all nodes`,
      ]),
    ],
  },
  {
    title: 'Several replicas',
    text: 'A write waits for syncs on two of three nodes. A failover lasts until a client’s next write succeeds. After a kill, its median is 0.3 s, and the p99 is that of the slowest of eight kills.',
    cases: [
      ['Writes, one at a time', 'replicated-write', '1 in flight at the leader'],
      ['Writes, 64 at once', 'replicated-write', '64 in flight at the leader'],
      ['Failover from a killed leader, p99', 'failover', 'killed, p99'],
      ['Failover from a frozen leader, p99', 'failover', 'frozen, p99'],
      ['Delay of 10,000 live queries, p99', 'live', 'update after its write was acknowledged, p99'],
      ['CPU time of a write that concerns none of them', 'live', 'unrelated write: CPU time'],
    ],
  },
  {
    title: 'Several shards',
    text: 'CPU time of all nodes for one request. Sharding makes a write cost more, above all one that spans shards. Further nodes add little to that: nine are compared with three independent clusters of three.',
    cases: [
      ['Eight shards: read', 'shard-cost', 'get'],
      ['Eight shards: write', 'shard-cost', 'put'],
      ['Eight shards: transfer between two rows', 'shard-cost', 'transfer'],
      ['Nine nodes: read', 'scale-out', 'get'],
      ['Nine nodes: write', 'scale-out', 'put'],
      ['Nine nodes: transfer between two rows', 'scale-out', 'transfer'],
    ],
  },
  {
    title: 'Audit and encryption',
    text: 'CPU time against the same statement on a plain table, with a warm cache. An encrypted search also fetches, decrypts and decodes the rows of its hits and candidates, which a plain one reads from its index.',
    cases: [
      ['An audited lookup', 'audited lookup'],
      ['Encrypted: the keys of the ten best texts', 'encrypted text search, ten keys'],
      ['Encrypted: the ten best texts', 'encrypted text search, ten texts'],
      ['Encrypted: the ten nearest vectors', 'encrypted vector search, ten keys'],
      ['Encrypted: the ten nearest places', 'encrypted geo search, ten keys'],
      ['Encrypted: the average of a series', 'encrypted series, average'],
    ].map(([label, what]): Case => [label!, 'protection-cost', `${what}: CPU time`]),
  },
  {
    title: 'Operations',
    text: 'Data moves while clients write. Backups count CPU time, against `pg_basebackup` and `pg_restore`.',
    cases: [
      ['Move a replica', 'replica-move', 'rate'],
      ['Split a shard', 'split', 'rate'],
      ['Merge two shards', 'merge', 'rate'],
      ['Throughput lost during a split', 'split', 'throughput lost'],
      ['Back up a table', 'backup', 'full backup, table'],
      ['Restore a table', 'backup', 'restore, table'],
      ['Reads on a secured server', 'security-cost', 'reads, one request each'],
    ],
  },
];

const introduction = `# Performance

Servers and clients shared one machine with two cores, and runs can differ by a third or more. Some workloads ran on a processor that is
two to three times slower than that of the others, so compare a figure with its peer, and not with another workload.`;

const overview = `## All workloads at a glance

![The speed of one node relative to PostgreSQL](images/performance.svg)

**These figures are for one process**, which gets no faster with more cores. [Several processes](how-to/use-all-cores.md) do. Node.js optimizes
code while it runs, so in its first seconds under load a server reaches only about a third of its throughput.

The [complete results](../bench/results/README.md) give the date, commit and options of each measurement. To repeat one, run
\`npm run bench -- WORKLOAD\` in a clone.`;

interface Comparison {
  readonly label: string;
  readonly workload: string;
  readonly result: Result;
  readonly peer: Result | undefined;
}

function compare([label, workload, what, system]: Case): Comparison[] {
  const results = load(workload)?.results.filter((each) => each.what === what) ?? [];
  const result = results.find(isOurs);
  const peer = results.find((each) => (system ? each.system === system : !isOurs(each)));
  return result === undefined ? [] : [{ label, workload, result, peer }];
}

function withPostgres([label, workload, what, system = 'PostgreSQL']: Case): Comparison[] {
  return compare([label, workload, what, system]).filter(({ peer }) => peer !== undefined);
}

/** The cases that the page leaves out because they have no stored result. */
export function unmeasuredCases(): Case[] {
  return [
    ...plotted.filter((each) => withPostgres(each).length === 0),
    ...[applications, ...topics]
      .flatMap(({ cases }) => cases)
      .filter((each) => compare(each).length === 0),
  ];
}

export function overviewPage(): string {
  const sectionOf = ({ title, text, cases }: Topic): string[] => {
    const rows = cases.flatMap(compare);
    // The column is named after its first peer, and a workload only in its first row.
    const usual = rows.find(({ peer }) => peer !== undefined)?.peer!.system;
    const cells = rows.map(({ label, workload, result, peer }, n) => [
      result.note !== undefined && workload === 'applications'
        ? `${label} (${result.note})`
        : label,
      withUnit(result),
      peer ? `${peer.system === usual ? '' : `${peer.system}: `}${withUnit(peer)}` : '',
      peer ? verdictOf(ratioOf(result, peer)) : '',
      workload === rows[n - 1]?.workload ? '' : `\`${workload}\``,
    ]);
    return [`## ${title}`, text, table(['', 'ThemisDB', usual ?? '', 'Result', 'Workload'], cells)];
  };
  const parts = [introduction, ...sectionOf(applications), overview, ...topics.flatMap(sectionOf)];
  return `${parts.join('\n\n')}\n`;
}

export function overviewPlot(): string {
  const bars = plotted
    .flatMap(withPostgres)
    .map(({ label, result, peer }) => ({ label, ratio: ratioOf(result, peer!) }));
  return plot('One node, compared with PostgreSQL on two cores', bars);
}

export function processesPlot(): string {
  const bars = (load('processes')?.results ?? []).flatMap(({ what, value }) => {
    const [name, measure] = what.split(': ');
    return measure === 'speed-up' ? { label: name!, ratio: value } : [];
  });
  return plot('Session processes against one process, as measured', bars);
}

export function clusterPlot(): string {
  const bars = (load('cluster-sql')?.results ?? []).flatMap(({ what, value }) => {
    const [, name, nodes, shards, tables] =
      /^(pages|transactions) on (\d+)x(\d+)(?:-(\w+))?: computed/.exec(what) ?? [];
    const layout = `${nodes} nodes, ${shards === '1' ? 'one shard' : `${shards} shards`}${tables === undefined ? '' : `, ${tables}`}`;
    return name === undefined ? [] : { label: `${layout}: ${name}`, ratio: value };
  });
  return plot('The capacity of a cluster against one node, as computed', bars);
}

export function applicationsPlot(): string {
  const { samples = '' } = compare(['', 'applications', 'statements'])[0]?.result ?? {};
  const ratios = samples.split(' ').map(Number);
  return plotRatios('The CPU time of each statement, relative to PostgreSQL', ratios);
}

/** Replaces the README's two tables of speeds. */
export function withHeadlines(readme: string): string {
  const rows = headlines.flatMap(([each, through]) =>
    withPostgres(each).map(({ label, result, peer }) => [
      label,
      through,
      verdictOf(ratioOf(result, peer!)),
    ]),
  );
  const head = ['One node, on two cores', 'Interface', 'Against PostgreSQL'];
  const ofCluster = clusterHeadlines
    .flatMap(compare)
    .map(({ label, result }) => [
      label,
      result.unit === 'score' ? `${result.value.toFixed(1)}× one node` : withUnit(result),
    ]);
  const tables = [table(head, rows), table(['A cluster', 'Result'], ofCluster)];
  return readme.replace(/(?<=## Speed\n\n)((\|.*\n)+\n)*/, `${tables.join('\n\n')}\n\n`);
}
