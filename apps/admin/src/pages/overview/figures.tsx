import type { MetricsPoint, RequestKind } from '@themisdb/protocol';
import type { ReactElement } from 'react';
import { useMetrics } from '../../server/metrics.ts';
import type { TopologyBody } from '../../server/topology.ts';
import { useFormat } from '../../i18n/format.ts';
import { useWords } from '../../i18n/language.ts';
import { Spark } from './spark.tsx';
import { words } from './texts.ts';

const total = ({ rates }: MetricsPoint): number => rates.reads + rates.writes + rates.queries;

export function Figures({
  topology,
}: {
  readonly topology: TopologyBody | undefined;
}): ReactElement {
  const text = useWords(words);
  const format = useFormat();
  const points = useMetrics(60).data?.points ?? [];
  const last = points.at(-1);
  const followers = topology?.nodes.filter(({ id }) => id !== topology.leader) ?? [];
  const behindMs = Math.max(0, ...followers.map(({ lag_ms = 0 }) => lag_ms));
  const latency = (title: string, kind: RequestKind): ReactElement => {
    const known = points.filter(({ p99 }) => p99[kind] !== undefined);
    const ms = known.at(-1)?.p99[kind];
    return (
      <Figure
        title={title}
        value={ms === undefined ? '–' : format.number(ms, ms < 10 ? 1 : 0)}
        unit={ms === undefined ? '' : 'ms'}
        note={ms === undefined ? text.noneYet : text.slowest}
        values={known.map(({ p99 }) => p99[kind]!)}
      />
    );
  };
  return (
    <section className="panes kpis" aria-label={text.lastHour}>
      <Figure
        title={text.requests}
        value={last === undefined ? '–' : format.number(total(last), total(last) < 10 ? 1 : 0)}
        unit="/s"
        note={text.ofAll}
        values={points.map(total)}
      />
      {latency(text.readsP99, 'reads')}
      {latency(text.writesP99, 'writes')}
      {followers.length > 0 ? (
        <Figure
          title={text.behind}
          value={format.number(behindMs, behindMs < 10 ? 1 : 0)}
          unit="ms"
          note={text.slowest}
          values={[]}
        />
      ) : (
        latency(text.queriesP99, 'queries')
      )}
      <Memory points={points} />
    </section>
  );
}

function Memory({ points }: { readonly points: readonly MetricsPoint[] }): ReactElement {
  const text = useWords(words);
  const format = useFormat();
  const last = points.at(-1);
  const [value = '–', unit = ''] =
    last === undefined ? [] : format.bytes(last.memory_bytes).split(' ');
  return (
    <Figure
      title={text.memory}
      value={value}
      unit={unit}
      note={text.cpu(format.number(last?.cpu ?? 0))}
      values={points.map(({ memory_bytes }) => memory_bytes)}
    />
  );
}

interface FigureProps {
  readonly title: string;
  readonly value: string;
  readonly unit: string;
  readonly note: string;
  readonly values: readonly number[];
}

function Figure({ title, value, unit, note, values }: FigureProps): ReactElement {
  return (
    <div className="pane kpi">
      <h3>{title}</h3>
      <div className="num">
        {value}
        <small>{unit}</small>
      </div>
      <div className="cap">{note}</div>
      <Spark values={values} />
    </div>
  );
}
