import { figure, isOurs, table, withUnit } from './report.ts';
import { load } from './stored.ts';
import type { Result } from './workload.ts';

type Row = readonly [promise: string, result: string, command: string];

const introduction = `# The founding documents' figures

These are the figures of the [founding documents](../../conformance/specification/README.md) that software can meet. All servers and clients shared one
machine with two cores. **Missed figures are bold.** A figure that such a machine cannot show is *calculated* from measured costs, and has not been tested.
The [complete results](README.md) give the date and the commit of each measurement.`;

const growthText = `## One node as it grows

![The costs of a loaded row, a lookup and a restart, and the memory, by the size of the data](../../docs/images/growth.svg)

The node has a \`memoryBytes\` of 2 GiB. Each step loads 2 GB of rows of 4 kB with \`COPY\`, looks up random rows, and kills the server.
Times are the server's CPU time, including the merges that run meanwhile. These begin after the fourth step, and about double the cost of a loaded row.
Other work shared the machine, which makes the times high and uneven.`;

const moveText = `## The cost of a move

The clients run at half their peak rate, and do not make up for a slow request, so every delay counts as lost throughput.
No rate limit has brought that loss down to the noise. It is highest when the new node opens its shards, and when it applies the writes that arrived during
the copy. The limit covers neither, both use the clients' two cores, and a slower copy leaves more writes to apply.
The rates count only the current documents, although their history moves too.`;

function resultOf(workload: string, what: string): Result {
  const found = load(workload)?.results.find((each) => each.what === what && isOurs(each));
  if (found === undefined) throw new Error(`${workload} has no stored result for "${what}"`);
  return found;
}

const commandOf = (workload: string): string => `npm run bench -- ${load(workload)!.command}`;

function measured(
  promise: string,
  workload: string,
  what: string,
  isMet: (value: number) => boolean,
  remark = '',
): Row {
  const result = resultOf(workload, what);
  return [
    isMet(result.value) ? promise : `**${promise}**`,
    withUnit(result) + remark,
    commandOf(workload),
  ];
}

/** The results of `growth` by their measure, as pairs of gigabytes and a value. */
export function growthSeries(): Map<string, [number, number][]> {
  const series = new Map<string, [number, number][]>();
  for (const { what, value, unit } of load('growth')!.results) {
    const [name, size] = what.split(', ');
    const title = `${name}, ${unit}`;
    series.set(title, [...(series.get(title) ?? []), [Number.parseFloat(size!), value]]);
  }
  return series;
}

function requestRows(): Row[] {
  const levels = 'service-levels';
  const routerUs = resultOf(levels, 'CPU time of the router').value;
  const readUs = resultOf('scale-out', 'get').value;
  const underLoad = `, at ${resultOf(levels, 'strong read, p99').note}`;
  return [
    measured('Reads under 20 ms at p99', levels, 'strong read, p99', (ms) => ms < 20, underLoad),
    measured(
      'Replication lag under 100 ms at p99',
      levels,
      'replication lag, p99',
      (ms) => ms < 100,
      underLoad,
    ),
    measured(
      '10,000 queries a second',
      'lookup',
      'by key, 64 in flight',
      (rate) => rate >= 10_000,
      ' on one node',
    ),
    measured(
      '10,000 queries a second through one router',
      levels,
      'queries through a router',
      (rate) => rate >= 10_000,
      `, beside three nodes and the client. *Calculated* for a core of its own: ${figure(1e6 / routerUs)}/s, at ${figure(routerUs)} µs each`,
    ),
    [
      '100,000 reads a second in a cluster',
      `*Calculated:* ${Math.ceil(readUs / 10)} nodes with a core each, at the ${figure(readUs)} µs that a read costs on nine`,
      commandOf('scale-out'),
    ],
    measured(
      'A router adds under 2 ms, and its lookup under 1 ms',
      'forwarding',
      'at a router',
      (ms) => ms < 1,
      ' in all',
    ),
    measured(
      'Hashing a key takes under 0.1 ms',
      'shard-cost',
      'get',
      (us) => us < 100,
      ' for a whole read; the hash was not measured alone',
    ),
    measured(
      '100 management operations a second',
      levels,
      'pausing and resuming moves',
      (rate) => rate >= 100,
      ` changes from one client, each with five round trips and five syncs in a row, or ${withUnit(resultOf(levels, 'listing the shards'))} lists of the shards`,
    ),
    measured(
      'A router needs about 50 MB',
      levels,
      'memory of a new router',
      (mib) => mib < 60,
      '; it loads the code of a whole server',
    ),
    measured(
      'A manager needs about 100 MB',
      levels,
      'memory of a new node',
      (mib) => mib < 120,
      '; it is a whole node',
    ),
    measured('A router needs 1 MB more for each shard', 'shard-memory', 'router', (mib) => mib < 1),
    measured(
      'A manager needs 2 MB more for each shard',
      'shard-memory',
      'manager',
      (mib) => mib < 2,
      ', including its replica of the empty shard',
    ),
  ];
}

function operationRows(): Row[] {
  const faults = ['killed', 'frozen', 'cannot send', 'cannot receive'].map((fault) =>
    resultOf('failover', `${fault}, p99`),
  );
  const worst = faults.reduce((a, b) => (a.value > b.value ? a : b));
  const loadedMove = `${withUnit(resultOf('replica-move', 'rate'))} with ${withUnit(resultOf('replica-move', 'throughput lost'))} lost`;
  const memory = growthSeries().get('peak memory, MiB')!;
  const gigabytes = memory.at(-1)![0];
  const copySeconds = 100_000 / resultOf('replica-move', 'rate').value;
  const repairYears = (1800 + copySeconds) / (365 * 86_400);
  const lossPerYear = 3 * 0.02 ** 3 * repairYears ** 2;
  return [
    measured(
      'Failover within 3 s',
      'failover',
      worst.what,
      (ms) => ms < 3000,
      ' for the slowest client, after a kill, a freeze or a cut',
    ),
    [
      '99.9 % availability',
      `*Calculated:* eight hours a year allow ${figure((8 * 3_600_000) / worst.value)} such failovers`,
      commandOf('failover'),
    ],
    [
      'Eleven nines of durability',
      `*Calculated:* ${Math.floor(-Math.log10(lossPerYear))} nines for three replicas, if 2 % of the disks fail in a year, independently, and a repair waits 30 minutes and copies 100 GB in ${Math.round(copySeconds / 60)} more`,
      commandOf('replica-move'),
    ],
    measured(
      'Rebalancing at 100 MB/s',
      'replica-move-fast',
      'rate',
      (rate) => rate >= 100,
      ` for a replica under a light load; at half the peak load, ${loadedMove}`,
    ),
    measured(
      'The same, onto a new shard',
      'split',
      'rate',
      (rate) => rate >= 100,
      ` for a split at half the peak load, with ${withUnit(resultOf('split', 'throughput lost'))} lost`,
    ),
    measured(
      'The same, onto a shard with data',
      'merge',
      'rate',
      (rate) => rate >= 100,
      ` for a merge at half the peak load, with ${withUnit(resultOf('merge', 'throughput lost'))} lost`,
    ),
    measured(
      'Rebalancing costs under 1 % of the throughput',
      'replica-move-slow',
      'throughput lost',
      (percent) => percent < 1,
      ` at ${withUnit(resultOf('replica-move-slow', 'rate'))} and half the peak load; see below. Under a light load, ${withUnit(resultOf('replica-move-fast', 'throughput lost'))} at the highest rate`,
    ),
    [
      'More than ten nodes, added without downtime',
      'Twelve, with certificates',
      'npm run suite -- scale',
    ],
    [
      'The sizes of shards deviate by under 5 %',
      'Met with 24,000 keys on twelve shards',
      'npm test -- sharding/src/shard-key',
    ],
    measured(
      '1,000 shards, and under 5 % of a core',
      'idle',
      '1000 shards',
      (percent) => percent < 5,
      ' while idle',
    ),
    [
      '**100 GB on a node**',
      `Tested only to ${gigabytes} GB, with at most ${figure(Math.max(...memory.map(([, mib]) => mib)))} MiB of memory; see below`,
      commandOf('growth'),
    ],
    [
      '1 TB in a cluster',
      `*Calculated:* with three replicas, 30 nodes of 100 GB, or ${Math.ceil(3000 / gigabytes)} of the measured size, and about 250 shards`,
      commandOf('growth'),
    ],
  ];
}

const countedRows: readonly Row[] = [
  [
    'Requests of 10 MB, and 100 connections to a shard',
    '[By default](../../docs/reference/configuration.md) 16 MiB, and 15,000 to a node',
    'npx themisdb start --help',
  ],
  [
    'A signed request is at most 60 s old',
    '[Enforced](../../docs/reference/signed-requests.md)',
    'npm run test:system -- signed-requests',
  ],
  [
    'The whole API is documented',
    'The [reference](../../docs/reference/http.md) is generated from the routes',
    'npm test -- openapi',
  ],
  [
    '20 code samples',
    'About 30 in the guides, and the programs in `examples`',
    'npm test -- examples',
  ],
  ['750 unit and integration tests', 'Over 9,000', '.ci/run --all'],
];

export function foundingFiguresPage(): string {
  const rows = [...requestRows(), ...operationRows(), ...countedRows].map(
    ([promise, result, command]) => [promise, result, `\`${command}\``],
  );
  return `${[introduction, table(['Figure', 'Result', 'Command'], rows), moveText, growthText].join('\n\n')}\n`;
}
