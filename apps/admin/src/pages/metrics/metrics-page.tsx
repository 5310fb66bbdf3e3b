import type { MetricsPoint, RequestKind } from '@themisdb/protocol';
import type { ReactElement } from 'react';
import { Select } from '../../components/inputs.tsx';
import { MissingNodes } from '../../components/missing-nodes.tsx';
import { useTopology } from '../../server/topology.ts';
import { Loaded } from '../../components/pane.tsx';
import { Segments } from '../../components/segments.tsx';
import { Empty } from '../../components/states.tsx';
import { useMetrics } from '../../server/metrics.ts';
import { go, pathTo, useAddress } from '../../routing/address.ts';
import { Page } from '../../shell/page.tsx';
import { useWords } from '../../i18n/language.ts';
import { TimeChart, type Series } from '../../components/time-chart.tsx';

const words = {
  en: {
    title: 'Metrics',
    range: 'Range',
    node: 'Node',
    all: 'All nodes',
    merged:
      'Rates, CPU and memory are the sums of all nodes. Latencies are those of the slowest node.',
    compaction: 'Compaction',
    pending: 'pending',
    lag: 'Replication lag',
    entries: 'entries',
    slowest: 'slowest replica',
    none: 'The first metrics will appear in a few seconds',
    noneWhy:
      'The node samples its metrics every 5 seconds while it runs, and keeps one day of history.',
    reads: 'Read latency',
    writes: 'Write latency',
    queries: 'Query latency',
    requests: 'Requests',
    readsShort: 'reads',
    writesShort: 'writes',
    queriesShort: 'queries',
    disk: 'Commits and log syncs',
    commits: 'commits',
    syncs: 'syncs',
    process: 'CPU',
    cpu: 'of one core',
    memory: 'Memory',
    resident: 'resident',
    errors: 'Error responses',
    errorsShort: 'errors',
    live: 'Live queries',
    subscriptions: 'subscriptions',
    liveRuns: 'Runs of live queries',
    runs: 'runs',
  },
  de: {
    title: 'Metriken',
    range: 'Zeitraum',
    node: 'Knoten',
    all: 'Alle Knoten',
    merged:
      'Raten, Prozessor und Speicher sind Summen aller Knoten. Latenzen sind die des langsamsten Knotens.',
    compaction: 'Kompaktierung',
    pending: 'ausstehend',
    lag: 'Replikationsrückstand',
    entries: 'Einträge',
    slowest: 'langsamste Replik',
    none: 'Die ersten Werte kommen in einigen Sekunden',
    noneWhy: 'Der Knoten notiert seine Werte vom Start an alle 5 Sekunden und behält einen Tag.',
    reads: 'Leselatenz',
    writes: 'Schreiblatenz',
    queries: 'Abfragelatenz',
    requests: 'Anfragen',
    readsShort: 'Lesen',
    writesShort: 'Schreiben',
    queriesShort: 'Abfragen',
    disk: 'Commits und Syncs des Logs',
    commits: 'Commits',
    syncs: 'Syncs',
    process: 'Prozessor',
    cpu: 'eines Kerns',
    memory: 'Arbeitsspeicher',
    resident: 'belegt',
    errors: 'Fehlerantworten',
    errorsShort: 'Fehler',
    live: 'Live-Abfragen',
    subscriptions: 'Abonnements',
    liveRuns: 'Ausführungen von Live-Abfragen',
    runs: 'Ausführungen',
  },
};

const ranges = { '15m': 15, '1h': 60, '24h': 1440 } as const;
type Range = keyof typeof ranges;

export function MetricsPage(): ReactElement {
  const text = useWords(words);
  const { query } = useAddress();
  const asked = query.get('range') ?? '15m';
  const range: Range = Object.hasOwn(ranges, asked) ? (asked as Range) : '15m';
  const ids = useTopology().data?.nodes.map(({ id }) => String(id)) ?? [];
  const node = ids.find((id) => id === query.get('node')) ?? 'all';
  const history = useMetrics(ranges[range], node);
  const seen = history.data?.points ?? [];
  const end = seen.at(-1)?.at ?? 0;
  const start = seen[0]?.at ?? end;
  const chart = (
    title: string,
    unit: string,
    series: readonly Series<MetricsPoint>[],
    isStacked = false,
  ): ReactElement => (
    <TimeChart
      title={title}
      unit={unit}
      points={seen}
      start={start}
      end={end}
      series={series}
      isStacked={isStacked}
    />
  );
  return (
    <Page
      title={text.title}
      actions={
        <Segments
          label={text.range}
          value={range}
          onChange={(next) => go(pathTo(['metrics'], { range: next, node }), { replace: true })}
          options={[
            ['15m', '15 min'],
            ['1h', '1 h'],
            ['24h', '24 h'],
          ]}
        />
      }
    >
      {ids.length > 1 && (
        <div className="pane row wrap">
          <Select
            isBare
            label={text.node}
            value={node}
            options={['all', ...ids]}
            names={{
              all: text.all,
              ...Object.fromEntries(ids.map((id) => [id, `${text.node} ${id}`])),
            }}
            onChange={(next) => go(pathTo(['metrics'], { range, node: next }), { replace: true })}
          />
          {node === 'all' && <span className="dim">{text.merged}</span>}
        </div>
      )}
      <MissingNodes nodes={history.data?.unreachable ?? []} />
      <Loaded query={history}>
        {() =>
          seen.length < 2 ? (
            <Empty title={text.none} why={text.noneWhy} />
          ) : (
            <div className="panes g2">
              {chart(text.reads, 'ms', latencies('reads'))}
              {chart(text.writes, 'ms', latencies('writes'))}
              {chart(text.queries, 'ms', latencies('queries'))}
              {chart(
                text.requests,
                '/s',
                [
                  { name: text.readsShort, color: 'ramp-5', valueOf: ({ rates }) => rates.reads },
                  { name: text.writesShort, color: 'ramp-4', valueOf: ({ rates }) => rates.writes },
                  {
                    name: text.queriesShort,
                    color: 'ramp-3',
                    valueOf: ({ rates }) => rates.queries,
                  },
                ],
                true,
              )}
              {chart(text.disk, '/s', [
                { name: text.commits, color: 'ramp-4', valueOf: ({ commits }) => commits },
                { name: text.syncs, color: 'ramp-6', valueOf: ({ syncs }) => syncs },
              ])}
              {chart(text.errors, '/s', [
                { name: text.errorsShort, color: 'ramp-5', valueOf: ({ errors }) => errors },
              ])}
              {chart(text.live, '', [
                {
                  name: text.subscriptions,
                  color: 'ramp-5',
                  valueOf: ({ live_subscriptions }) => live_subscriptions,
                },
              ])}
              {chart(text.liveRuns, '/s', [
                { name: text.runs, color: 'ramp-5', valueOf: ({ live_runs }) => live_runs },
              ])}
              {chart(text.compaction, 'MiB', [
                {
                  name: text.pending,
                  color: 'ramp-5',
                  valueOf: ({ compaction_bytes }) => compaction_bytes / 2 ** 20,
                },
              ])}
              {ids.length > 1 &&
                chart(text.lag, text.entries, [
                  {
                    name: text.slowest,
                    color: 'ramp-5',
                    valueOf: ({ lag_entries }) => lag_entries,
                  },
                ])}
              {chart(text.process, '%', [
                { name: text.cpu, color: 'ramp-5', valueOf: ({ cpu }) => cpu },
              ])}
              {chart(text.memory, 'MiB', [
                {
                  name: text.resident,
                  color: 'ramp-5',
                  valueOf: ({ memory_bytes }) => memory_bytes / 2 ** 20,
                },
              ])}
            </div>
          )
        }
      </Loaded>
    </Page>
  );
}

/** Higher percentiles get stronger colours, so that the slowest requests stand out. */
function latencies(kind: RequestKind): readonly Series<MetricsPoint>[] {
  const series = (name: 'p50' | 'p95' | 'p99', color: string): Series<MetricsPoint> => ({
    name,
    color,
    valueOf: (point: MetricsPoint) => point[name][kind],
  });
  return [series('p50', 'ramp-3'), series('p95', 'ramp-4'), series('p99', 'ramp-6')];
}
