import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { cpuSecondsOf } from '@themisdb/testing/server-process';
import { gaugeCount, gauges, gaugeStart, gaugeStepMs, type Gauge } from '../../harness/gauges.ts';
import { startThemis } from '../../harness/themis.ts';
import { startVictoriaMetrics, type VictoriaMetrics } from '../../peers/victoria-metrics.ts';
import type { Context, Result, SharedWorkload } from '../../harness/workload.ts';
import { measure } from '../../harness/queries.ts';

const dayMs = 86_400_000;
const pointsPerBatch = 1000;

export const timeSeries: SharedWorkload = {
  name: 'time-series',
  title: `${gaugeCount} gauges with a point every five minutes: writing, size on disk, averages`,
  async *runShared(context) {
    const points = Math.ceil((10 * context.rows) / gaugeCount);
    const days = Math.floor((points * gaugeStepMs) / dayMs);
    const ours = await ourSide(context);
    const peer = await peerSide(join(context.folder, 'victoria-metrics'));
    const sides = peer === undefined ? [ours] : [ours, peer];
    try {
      for (const side of sides) yield* await fill(side, points);
      for (const question of questions(days)) {
        const responses: (readonly Column[])[] = [];
        for (const side of sides) {
          const what = {
            what: question.what,
            scanned: question.points,
            pid: side.pid(),
          };
          yield await measure(context, what, side.system, async (n) => {
            const response = await side.ask(question);
            if (n === 0) responses.push(response);
          });
        }
        mustAgree(question, responses);
      }
    } finally {
      for (const side of sides) await side.stop();
    }
  },
};

/** Averages by host, in the order of hosts. */
interface Column {
  readonly host: string;
  readonly averages: readonly number[];
}

interface Question {
  readonly what: string;
  readonly host?: string;
  readonly stepMs: number;
  readonly from: number;
  readonly to: number;
  /** The number of points averaged. */
  readonly points: number;
}

function questions(days: number): readonly Question[] {
  const whole = { from: gaugeStart, to: gaugeStart + days * dayMs };
  const perDay = dayMs / gaugeStepMs;
  return [
    {
      ...whole,
      what: 'daily averages',
      stepMs: dayMs,
      points: days * perDay * gaugeCount,
    },
    {
      what: 'one week of one series',
      host: 'h7',
      stepMs: dayMs / 24,
      from: gaugeStart + dayMs,
      to: gaugeStart + 8 * dayMs,
      points: 7 * perDay,
    },
  ];
}

interface Side {
  readonly system: string;
  readonly folder: string;
  write(batch: readonly Gauge[]): Promise<void>;
  ask(question: Question): Promise<readonly Column[]>;
  pid(): number;
  stop(): Promise<void>;
  /** Restarts the system, which flushes all data to files. */
  restart(): Promise<void>;
}

async function fill(side: Side, points: number): Promise<Result[]> {
  const { system } = side;
  const batches = [...gauges(points, pointsPerBatch)];
  const total = points * gaugeCount;
  const cpuBefore = cpuSecondsOf(side.pid());
  const begin = performance.now();
  let next = 0;
  const sender = async (): Promise<void> => {
    while (next < batches.length) await side.write(batches[next++]!);
  };
  await Promise.all([sender(), sender()]);
  const seconds = (performance.now() - begin) / 1000;
  const cpu = (cpuSecondsOf(side.pid()) - cpuBefore) / (total / 1e6);
  const result = { system };
  const written = {
    ...result,
    what: 'write',
    value: total / seconds,
    unit: 'points/s',
    note: `${cpu.toFixed(2)} s of CPU time per million points`,
  };
  await side.restart();
  const size = Number(execFileSync('du', ['-sb', side.folder]).toString().split('\t')[0]);
  return [written, { ...result, what: 'size on disk', value: size / total, unit: 'bytes/point' }];
}

function mustAgree({ what }: Question, [ours, theirs]: readonly (readonly Column[])[]): void {
  if (theirs === undefined) return;
  const text = (columns: readonly Column[] | undefined): string =>
    JSON.stringify(columns?.map(({ host, averages }) => [host, averages.map((x) => x.toFixed(6))]));
  if (text(ours) === text(theirs)) return;
  throw new Error(
    `${what}: results differ: ${text(ours).slice(0, 200)} and ${text(theirs).slice(0, 200)}`,
  );
}

async function ourSide(context: Context): Promise<Side> {
  const { server, client, stop } = await startThemis(context);
  const folder = server.dataFolder;
  await client.createCollection({ name: 'gauges', model: 'timeseries' });
  return {
    system: 'ThemisDB',
    // Excludes the write-ahead log, whose 64 MiB segments are recycled.
    folder: join(folder, 'state'),
    write: async (series) => {
      await client.tsPut({ collection: 'gauges', series });
    },
    ask: async ({ host, stepMs, from, to }) => {
      const response = await client.tsAggregate({
        collection: 'gauges',
        ...(host === undefined ? {} : { tags: { host } }),
        from,
        to,
        every: stepMs,
        functions: ['avg'],
      });
      return sorted(
        response.map(({ tags, columns }) => ({
          host: String(tags['host']),
          averages: columns['avg'] as number[],
        })),
      );
    },
    pid: () => server.pid!,
    stop,
    restart: async () => {
      await server.stop();
      server.start();
      await server.untilReady();
    },
  };
}

async function peerSide(folder: string): Promise<Side | undefined> {
  const started = await startVictoriaMetrics(folder);
  if (started === undefined) return undefined;
  let server: VictoriaMetrics = started;
  return {
    system: 'VictoriaMetrics',
    folder,
    write: async (series) => {
      const lines = series.map(({ tags, times, values }) =>
        JSON.stringify({ metric: { __name__: 'gauge', ...tags }, values, timestamps: times }),
      );
      const response = await fetch(`${server.url}/api/v1/import`, {
        method: 'POST',
        body: lines.join('\n'),
      });
      if (!response.ok) throw new Error(await response.text());
    },
    ask: async ({ host, stepMs, from, to }) => {
      const which = host === undefined ? 'gauge' : `gauge{host="${host}"}`;
      // VictoriaMetrics windows exclude their start and include their end.
      const at = (time: number): string => ((time - 1) / 1000).toFixed(3);
      const query = new URLSearchParams({
        query: `avg_over_time(${which}[${stepMs}ms])`,
        start: at(from + stepMs),
        end: at(to),
        step: `${stepMs}ms`,
        nocache: '1',
      });
      const response = await fetch(`${server.url}/api/v1/query_range?${query}`);
      if (!response.ok) throw new Error(await response.text());
      const { data } = (await response.json()) as {
        data: { result: { metric: { host: string }; values: [number, string][] }[] };
      };
      return sorted(
        data.result.map(({ metric, values }) => ({
          host: metric.host,
          averages: values.map(([, value]) => Number(value)),
        })),
      );
    },
    pid: () => server.pid!,
    stop: () => server.stop(),
    restart: async () => {
      await server.stop();
      server = (await startVictoriaMetrics(folder))!;
    },
  };
}

function sorted(columns: readonly Column[]): readonly Column[] {
  return [...columns].sort((a, b) => (a.host < b.host ? -1 : 1));
}
