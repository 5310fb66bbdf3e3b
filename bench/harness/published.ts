/** A lower bound for the ratio to the peer, or a bound for the value itself. */
export interface Target {
  readonly ratio?: number;
  readonly value?: number;
}

export interface Section {
  readonly title: string;
  readonly text: string;
  /** By workload and by `Result.what`. */
  readonly workloads: Readonly<Record<string, Readonly<Record<string, Target>>>>;
}

/** The rows that `compareVariants` adds to some cases. */
function underPolicyAndOnShards(...cases: readonly string[]): Record<string, Target> {
  const names = ['under a policy', '4 shards'].flatMap((suffix) =>
    cases.map((each) => `${each}, ${suffix}`),
  );
  return Object.fromEntries(names.map((name) => [name, {}]));
}

/** The forms of `many-rows`, each with the multiple of PostgreSQL's time that it may take. */
const manyRowsFactors = {
  COPY: 1.3,
  'INSERT … SELECT': 1.3,
  'batches with parameters': 3,
  'batches with literals': 3,
  'batches of Prisma': 3,
  'batches of Drizzle': 3,
  'batches of Django': 3,
  'batches of arrays': 3,
  'batches of upserts': 3,
  'batches of updates': 3,
  'UPDATE of all rows': 1,
  'UPDATE … FROM': 1.5,
  'UPDATE with a trigger': 2.5,
  'DELETE of half': 50,
  'upsert of all rows': 3,
  'new random column': 5,
  'change of a type': 5,
  'new foreign key': 10,
  restore: 4,
  'new index': 1.5,
  'new unique index': undefined,
  'first scan': 4,
  'first index range': 40,
  'DELETE of the parents': 12,
};

function manyRowsOf(schema: string): Record<string, Target> {
  return Object.fromEntries(
    Object.entries(manyRowsFactors).map(([form, factor]) => [
      `${form}, ${schema}`,
      factor === undefined ? {} : { ratio: Number((1 / factor).toPrecision(2)) },
    ]),
  );
}

/** The loads of `processes`, each with its targets for all CPU time, the owner's loop and the calls to the owner. */
const processesTargets = {
  lookups: [1.2, 0.1, 0],
  reports: [1, 0.1, 0],
  sysbench: [1.5, 0.21, 4],
  'TPC-C': [1.5, 0.45, 7],
  ORM: [1.6, 0.42, 3],
  queue: [],
};

function processesCases(): Record<string, Target> {
  const cases = Object.entries(processesTargets).flatMap(
    ([load, [cpu, loop, calls]]): [string, Target][] => [
      [`${load}: rate`, {}],
      [`${load}: speed-up`, load === 'reports' ? { value: 1.5 } : {}],
      [`${load}: CPU time over one process`, atMost(cpu)],
      [`${load}: the owner's loop`, atMost(loop)],
      [`${load}: calls`, atMost(calls)],
      [`${load}: computed speed-up`, {}],
    ],
  );
  return Object.fromEntries(cases);
}

function atMost(value: number | undefined): Target {
  return value === undefined ? {} : { value };
}

/** The steps of `embedded`, each with the multiple of PostgreSQL's time that it may take. */
const embeddedFactors = {
  start: undefined,
  'the first reads': undefined,
  read: 0.8,
  page: 1,
  insert: 2.5,
  transaction: undefined,
  'row of a batch': 4,
};

function embeddedCases(): Record<string, Target> {
  const steps = ['SQL, 5000', 'Drizzle, 5000', 'SQL, 100000', 'Drizzle, 100000'].flatMap((setup) =>
    Object.entries(embeddedFactors).map(([step, factor]): [string, Target] => [
      `${step}, ${setup} rows`,
      factor === undefined ? {} : { ratio: 1 / factor },
    ]),
  );
  return {
    ...Object.fromEntries(steps),
    'insert with 100 subscribers to own pages, SQL, 5000 rows': {},
    'insert with 100 subscribers to one page, SQL, 5000 rows': {},
    'page through pg': {},
    'page through SDK': { ratio: 0.5 },
    'page through HTTP': {},
    'page through GraphQL': { ratio: 0.5 },
    'page through gRPC': { ratio: 0.5 },
  };
}

/** The results that bench/results/README.md shows, and their targets. */
export const published: readonly Section[] = [
  {
    title: 'Documents',
    text: 'One node with a million documents of 250 bytes, through the SDK. `scan` and `join` use cached columns. `spill` is CPU time per document, with a cold cache and 32 MiB for a query.',
    workloads: {
      'point-read': { 'coalesced by the SDK': {}, 'one request each': {} },
      'durable-write': {
        'coalesced by the SDK': { value: 10_000 },
        'one request each': { ratio: 1 },
      },
      import: { 'two indexes': { value: 100_000 } },
      scan: { 'filter, count and sum': {} },
      lookup: {
        'by key, 64 in flight': { ratio: 1 },
        'by key, one at a time': { ratio: 0.5 },
        'count of 100 rows': { ratio: 1 },
        '100 whole rows': { ratio: 0.4 },
      },
      join: { 'by key, then count by group': {} },
      spill: {
        import: { ratio: 0.67 },
        'cold scan': { ratio: 1 },
        sort: { ratio: 0.7 },
        group: { ratio: 0.7 },
        'distinct values': { ratio: 0.7 },
        'hash join': { ratio: 0.7 },
        'index build': { ratio: 0.33 },
        'scattered reads': { ratio: 0.33 },
        'update in batches': { ratio: 0.33 },
      },
    },
  },
  {
    title: 'Applications',
    text: 'CPU time of [the statements that libraries write](../README.md#finding-cliffs). [The remaining cliffs have known causes](../../docs/explanation/query-plans.md#statements-that-cost-more-than-in-postgresql).',
    workloads: {
      applications: {
        statements: {},
        cliffs: { value: 0 },
        'geometric mean': { ratio: 0.67 },
        'worst statement': {},
        'without a policy': {},
        'policy by claim': {},
        'policy by membership': {},
        'policy by function': {},
        'first execution': {},
        'young server': {},
        'cliffs, young server': {},
        'cliffs, 4 shards': { value: 0 },
        'geometric mean, 4 shards': {},
        'worst statement, 4 shards': {},
        'cliffs, helpdesk': {},
        'geometric mean, helpdesk': {},
        'worst statement, helpdesk': {},
        'cliffs, spirit': {},
        'geometric mean, spirit': {},
        'worst statement, spirit': {},
      },
    },
  },
  {
    title: 'SQL',
    text: 'pgbench has 16 clients at scale 1, and TPC-H scale 0.1 and 1. First runs have a cold cache. Q20 has two plans, and takes several times as long if the sample of `part` underestimates the matches of its `LIKE`. `sql-cost` is CPU time per transaction, and `hot-rows` its syncs when each takes 5 ms longer. `policy` is CPU time against the same `WHERE`. `whole-table` is CPU time or elapsed time per row on a fresh server, with a UUID key, a check, a timestamp, a decimal and text; [its gaps have known causes](../../docs/internals/sorted-runs.md#where-postgresql-does-less).',
    workloads: {
      pgbench: {
        'lookup, simple protocol': { ratio: 0.7 },
        'lookup, prepared': { ratio: 0.7 },
        'TPC-B, simple protocol': { ratio: 0.5 },
        'TPC-B, prepared': { ratio: 0.5 },
      },
      'sql-cost': { select: { ratio: 0.91 }, tpcb: { ratio: 0.67 } },
      trigger: { 'without a trigger': {}, 'with the trigger': {} },
      policy: { sum: { value: 1.5 }, update: { value: 1.5 }, insert: { value: 1.5 } },
      'hot-rows': { 'TPC-B': { value: 0.5 } },
      bulk: {
        'load, narrow rows': { ratio: 0.67 },
        'load, wide rows': { ratio: 0.83 },
        'load, documents': { ratio: 1.43 },
        'index build, wide rows': { ratio: 0.67 },
      },
      'whole-table': {
        load: { ratio: 0.5 },
        'load, elapsed': { ratio: 0.5 },
        'first scan': { ratio: 0.5 },
        'first scan, elapsed': { ratio: 0.5 },
        'index build': { ratio: 0.5 },
        'index build, elapsed': { ratio: 0.5 },
        'load with a foreign key': { ratio: 0.5 },
        'INSERT … SELECT': { ratio: 0.2 },
        'UPDATE and VACUUM': { ratio: 0.2 },
        'DELETE and VACUUM': {},
        'REMOVE with ignoreErrors': {},
      },
      tpch: {
        'geometric mean': { ratio: 2.5 },
        'worst query': { ratio: 0.5 },
        'first runs': { ratio: 0.5 },
        'geometric mean, 8 shards': { ratio: 2 },
        'against DuckDB': {},
        'cached for a row': { value: 110 },
      },
      'tpch-large': { 'geometric mean': { ratio: 2.5 }, 'first runs': {} },
      dashboards: {
        'geometric mean, SQL': { ratio: 2 },
        'first runs, SQL': {},
        'geometric mean, untuned': { ratio: 2 },
        'geometric mean, AQL': { ratio: 2 },
        'first runs, AQL': {},
      },
      selections: {
        'EXISTS under a limit': {},
        'two words and a comparison, by rank': {},
        'nearest of 100 vectors': {},
        'a day of readings, by hour': {},
        'offset of 5,000': {},
        '2,000 rows by their key': {},
        '20,000 assignments to elements': {},
        '20,000 prepended elements': {},
      },
      'test-suite': {
        'first query, empty': {},
        'first query, from an image': {},
        '200 tests, each on a copy': {},
      },
      'sql-and-aql': { 'by key': { ratio: 0.91 }, join: { ratio: 0.91 } },
    },
  },
  {
    title: 'Embedded',
    text: 'CPU time of [a program with its database](../../docs/how-to/embed.md), against PostgreSQL with its client. The stored results also have PGlite and better-sqlite3. The pages through a protocol come from a server.',
    workloads: { embedded: embeddedCases() },
  },
  {
    title: 'Many rows',
    text: 'CPU time per row on a table of 100,000 orders with a unique column, a foreign key and two more indexes, until the merges have ended. A batch is a transaction of 1,000 rows. The parents are deleted with a cascade in the first schema, and with `SET NULL` in the second. The first scan and the first range follow a restart. [The gaps have known causes](../../docs/internals/sorted-runs.md#where-postgresql-does-less).',
    workloads: {
      'many-rows': {
        ...manyRowsOf('serial key'),
        ...manyRowsOf('random key and checks'),
        'restore of Gitea': { ratio: 0.25 },
      },
    },
  },
  {
    title: 'Transactions',
    text: 'Eight clients, after warming up. CPU time and counts are for one transaction. `tpcc` is go-tpc on one warehouse, and `sysbench` is `oltp_read_write`. `select-only` is the prepared lookup of pgbench. `django` and `optuna` have one client, and count pages and trials; no code was tuned on `optuna`. `young-server` has one client and no warming up; its purchase has five statements, and its loop 20 updates in PL/pgSQL. `giving-way` is the share of its rate that a client keeps. [Programs](../../docs/internals/programs.md#cost) has the causes of the missed targets. The load of TPC-C consists of `INSERT`s with many rows of literals.',
    workloads: {
      'select-only': { rate: {}, 'CPU time': { ratio: 1.25 }, 'heap kB': { value: 2 } },
      tpcc: {
        rate: {},
        'CPU time': { ratio: 0.4 },
        'heap kB': { value: 200 },
        'operator runs': { value: 0.14 },
        plans: { value: 0.05 },
        iterators: { value: 0.1 },
        'CPU time of the load': {},
      },
      sysbench: {
        rate: {},
        'CPU time': { ratio: 0.45 },
        'operator runs': { value: 0.18 },
        iterators: { value: 0.1 },
      },
      orm: {
        rate: {},
        'CPU time': { ratio: 0.56 },
        'operator runs': { value: 0.04 },
        plans: { value: 0.08 },
      },
      queue: {
        rate: {},
        'CPU time': { ratio: 0.4 },
        'operator runs': { value: 0.03 },
        repeats: { value: 0.8 },
      },
      django: { 'CPU time': {}, plans: {} },
      optuna: { 'CPU time': {}, programs: {}, 'operator runs': {} },
      'young-server': {
        'purchase, first thousand': {},
        'purchase, fourth thousand': {},
        'loop, first thousand': {},
        'loop, fourth thousand': {},
      },
      'giving-way': {
        'beside a query': { value: 0.33 },
        'beside a function': { value: 0.33 },
        'beside a load': { value: 0.33 },
        'beside a write': { value: 0.33 },
      },
    },
  },
  {
    title: 'Session processes',
    text: '[Two session processes](../../docs/how-to/use-all-cores.md) on two cores, which they share with the clients. The owner’s loop is a share of the time that the event loop of one process needs. The speed-up on eight cores is computed from these times, and has not been measured.',
    workloads: {
      processes: {
        ...processesCases(),
        'two reports at once, over one': { value: 1.3 },
        'lookups beside a report': { value: 0.7 },
        "the owner's share of a first scan": { value: 0.1 },
        "the owner's share of uncached lookups": { value: 0.05 },
      },
    },
  },
  {
    title: 'Graphs, vectors, texts, series and places',
    text: 'CPU time of prepared SQL on real data: WordNet’s 118,000 definitions, 30,000 of their embeddings and 362,000 relations, a million flights, and 42,000 postal codes. tantivy, Kuzu and DuckDB are libraries with one thread, and need no protocol or transaction. [The slow forms](../../docs/explanation/slow-searches.md) have their causes listed. VictoriaMetrics acknowledges points before they are on disk.',
    workloads: {
      'text-search': {
        'ten best, all words': {},
        'ten best, any word': {},
        'BM25, all words': { ratio: 0.83 },
        'BM25, all words, first thousand': {},
        'BM25, any word': { ratio: 2.5 },
        'several words by ts_rank': { ratio: 0.67 },
        'ten best by ts_rank': { ratio: 1.67 },
        'with headlines': { ratio: 0.5 },
        'ten newest': { ratio: 0.83 },
        facets: { ratio: 0.25 },
        negation: { ratio: 0.5 },
        phrase: { ratio: 0.25 },
        'words or title': {},
        'several words, with a filter': {},
        'several words, as an ORM sends them': {},
        'several words, through db.sql over HTTP': {},
        'BM25, all words, beside a writer': {},
        ...underPolicyAndOnShards(
          'BM25, all words',
          'BM25, any word',
          'several words by ts_rank',
          'ten best by ts_rank',
          'ten newest',
        ),
        'COPY of a text': { ratio: 0.33 },
        'its index': { ratio: 0.33 },
      },
      'hybrid-search': { 'rank fusion': {}, ...underPolicyAndOnShards('rank fusion') },
      'large-text-index': { 'size of the index': {}, 'ten best': {} },
      'vector-search': {
        'ten nearest': { ratio: 1.1 },
        'second sort key': {},
        'within a distance': {},
        'one topic, 6 %': { ratio: 2 },
        'range, 1 %': { ratio: 2 },
        'LIKE, 5 %': {},
        'ten nearest, as an ORM sends them': {},
        'ten nearest, beside a writer': {},
        'exact search': { ratio: 0.67 },
        ...underPolicyAndOnShards('ten nearest', 'one topic, 6 %', 'exact search'),
        'COPY of a vector': { ratio: 0.77 },
        'its index': { ratio: 4 },
      },
      'long-vectors': {
        'ten nearest': { ratio: 1.1 },
        ...underPolicyAndOnShards('ten nearest'),
        'COPY of a vector': { ratio: 0.77 },
        'its index': { ratio: 4 },
      },
      'large-vector-index': {
        'ten nearest, cached': { ratio: 0.5 },
        'its index': {},
        'size of the index': {},
        'ten nearest': { ratio: 0.5 },
      },
      traversal: {
        '3 hops': {},
        'shortest path': {},
        'weighted path': { ratio: 1 },
        '3 hops, AQL': { ratio: 2.5 },
        '3 hops, traverse()': { ratio: 1 },
        '3 hops, WITH RECURSIVE': { ratio: 0.4 },
        'names within 3 hops': {},
        'names within 2 hops of any vertex': { ratio: 0.83 },
        '2 hops from any vertex, WITH RECURSIVE': { ratio: 0.4 },
        ...underPolicyAndOnShards('3 hops, AQL', '3 hops, traverse()', '3 hops, WITH RECURSIVE'),
        '3 hops, AQL, under a policy': { ratio: 0.5 },
        '3 hops, traverse(), under a policy': { ratio: 0.5 },
        '3 hops, WITH RECURSIVE, under a policy': { ratio: 0.5 },
        'adjacency lists, for a link': {},
      },
      'series-queries': {
        'weekly averages by tag': {},
        'daily maxima of one series': {},
        'last point of each series': {},
        'weekly averages by tag, beside a table': { ratio: 4 },
        'weekly averages by tag, 4 shards': {},
        'COPY of a point': { ratio: 1 },
      },
      'time-series': { write: { value: 500_000 } },
      geo: {
        'ten nearest': { ratio: 0.77 },
        'within 20 km': { ratio: 0.67 },
        'join with 275 counties': { ratio: 0.33 },
        'ten nearest, with a filter': {},
        'ten nearest, as an ORM sends them': {},
        'ten nearest, under a policy': {},
        'within 20 km, under a policy': {},
        'join with 275 counties, under a policy': {},
        'ten nearest, 4 shards': {},
        'within 20 km, 4 shards': {},
        'join with 275 counties, 4 shards': {},
        'ten nearest, beside a writer': {},
      },
    },
  },
  {
    title: 'Several replicas',
    text: 'A write waits for syncs on two of three nodes. `failover` is the time from a leader’s fault to each client’s next write, with retries after a second ([simulated times](../../docs/internals/replication.md#failover)).',
    workloads: {
      'replicated-write': {
        '1 in flight at the leader': {},
        '16 in flight at the leader': { ratio: 1 },
        '64 in flight at the leader': { ratio: 1 },
        '64 in flight at all nodes': { ratio: 1 },
      },
      'service-levels': {
        'replication lag, p99': { value: 100 },
        'strong read, p99': { value: 20 },
        'queries through a router': { value: 10_000 },
        'pausing and resuming moves': { value: 100 },
      },
      failover: {
        'killed, p99': { value: 3000 },
        'frozen, p99': { value: 3000 },
        'cannot send, p99': { value: 3000 },
        'cannot receive, p99': { value: 3000 },
      },
    },
  },
  {
    title: 'SQL in a cluster',
    text: 'Connections are spread evenly over the nodes. `3x8` means three nodes and eight shards, with whole tables unless it says otherwise. A capacity is computed from the CPU time of the busiest node, or from its function calls, which leave out the kernel, TLS and RocksDB. That of transactions is a geometric mean of four, or with shard keys (`keyed`) of the three of TPC-C.',
    workloads: {
      'cluster-sql': {
        'lookup on 3x1: round trips, worst node': { value: 1 },
        'page with joins on 3x1: round trips, worst node': { value: 1 },
        'ORM request on 3x1: round trips, worst node': { value: 7 },
        'new order on 3x1: round trips, worst node': { value: 9 },
        'new order on 5x1: round trips, worst node': { value: 9 },
        'function with ten updates on 3x1: round trips, worst node': { value: 3 },
        'page beside a writer on 3x8-divided: round trips, worst node': { value: 5 },
        'ORM request on 3x8: round trips, worst node': { value: 7 },
        'pages on 3x8: computed capacity over one node': { value: 2.25 },
        'pages on 3x1: computed capacity over one node': { value: 2.7 },
        'transactions on 3x1: computed capacity over one node': { value: 1.7 },
        'lookup on 3x1: CPU time of all nodes over one node': { value: 2 },
        'pages on 9x10: computed capacity over one node': { value: 6.5 },
        'transactions on 9x10-keyed: computed capacity over one node': { value: 6 },
        'pages on 3x1: capacity by calls over one node': {},
        'transactions on 3x1: capacity by calls over one node': {},
        'transactions on 3x8: capacity by calls over one node': {},
        'pages on 9x10: capacity by calls over one node': {},
        'transactions on 9x10-keyed: capacity by calls over one node': {},
      },
    },
  },
  {
    title: 'Rewriting a table',
    text: 'A table of a million rows is rewritten on one or three nodes, while one client updates a row every 5 ms.',
    workloads: {
      'online-rewrite': {
        'a new type on 1: longest write': { value: 1000 },
        'a shard key on 1: longest write': { value: 1000 },
        'encryption on 1: longest write': { value: 1000 },
        'a new type on 3: longest write': { value: 1000 },
        'a new type on 1: duration': {},
        'a shard key on 1: duration': {},
        'encryption on 1: duration': {},
        'a new type on 3: duration': {},
      },
    },
  },
  {
    title: 'Several shards',
    text: 'CPU time of all nodes for one request. `shard-cost` has eight shards. `scale-out` compares nine nodes with three independent clusters of three on the same cores.',
    workloads: {
      'shard-cost': {
        get: { ratio: 0.67 },
        put: { ratio: 0.67 },
        unique: { ratio: 0.33 },
        transfer: { ratio: 0.33 },
      },
      'scale-out': {
        get: { ratio: 0.8 },
        put: { ratio: 0.8 },
        unique: { ratio: 0.71 },
        transfer: { ratio: 0.71 },
      },
      'request-cost': { 'counts above their limit': { value: 0 } },
      forwarding: { 'at a router': { value: 0.3 } },
      idle: { '1000 shards': { value: 2 } },
      'shard-memory': { manager: { value: 2 }, router: { value: 1 } },
    },
  },
  {
    title: 'Streams and other APIs',
    text: '`live` has 10,000 subscriptions and 200 writes a second on three nodes. A write that concerns none of them is compared with one on an equal cluster whose subscriptions have ended, in alternating turns. `followers` runs at half the peak write rate.',
    workloads: {
      live: {
        'update after its write was acknowledged, p99': { value: 100 },
        'heap per subscription': { value: 10 },
        'unrelated write: CPU time': {},
        'unrelated write: calls': {},
      },
      'api-cost': {
        'GraphQL against AQL, one row': { value: 1.5 },
        'gRPC against HTTP, get': { value: 1.5 },
      },
      followers: {
        'largest lag of a standby': { value: 1000 },
      },
    },
  },
  {
    title: 'Operations',
    text: 'Data moves while clients write. A move’s estimate of the time left leaves out the final catching up with those writes, which takes a second or two. Backups count CPU time, against `pg_basebackup` and `pg_restore`. `restart` follows `kill -9`.',
    workloads: {
      'replica-move': {
        rate: { value: 100 },
        'throughput lost': { value: 5 },
        'p99 of writes, against the usual': { value: 2 },
        'error of the time left, at 25 %': {},
        'error of the time left, at 50 %': {},
        'error of the time left, at 75 %': {},
      },
      'replica-move-fast': { rate: { value: 100 } },
      'replica-move-slow': { rate: {}, 'throughput lost': { value: 1 } },
      split: { rate: { value: 40 }, 'throughput lost': { value: 5 } },
      merge: { rate: { value: 40 }, 'throughput lost': { value: 5 } },
      backup: {
        'full backup, table': { ratio: 1 },
        'full backup, documents': { ratio: 1 },
        'downloaded backup, documents': { value: 36 },
        'written by a restore, table': { value: 120 },
        'written by a restore, documents': { value: 120 },
        'restore, table': { ratio: 2 },
        'restore, documents': { ratio: 2 },
      },
      restart: { 'first search': { value: 5 } },
      'security-cost': {
        'reads, one request each': { ratio: 0.75 },
        'writes to three nodes': { ratio: 0.9 },
      },
      'protection-cost': {
        'audited lookup: CPU time': { value: 1.33 },
        'lookup beside an audited table: calls': {},
        'encrypted text search, ten keys: CPU time': { value: 1.3 },
        'encrypted text search, ten texts: CPU time': { value: 1.3 },
        'encrypted vector search, ten keys: CPU time': { value: 1.3 },
        'encrypted geo search, ten keys: CPU time': { value: 1.3 },
        'encrypted series, average: CPU time': {},
      },
    },
  },
];
