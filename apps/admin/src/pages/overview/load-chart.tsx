import type { ReactElement } from 'react';
import { TimeChart } from '../../components/time-chart.tsx';
import { useMetrics } from '../../server/metrics.ts';
import { useWords } from '../../i18n/language.ts';
import { words } from './texts.ts';

/** Charts the request rate over the last hour. */
export function LoadChart(): ReactElement {
  const text = useWords(words);
  const points = useMetrics(60).data?.points ?? [];
  const [first] = points;
  if (first === undefined || points.length < 3)
    return (
      <section className="pane">
        <div className="ph">
          <h2>{text.requests}</h2>
        </div>
        <p className="dim">{text.soon}</p>
      </section>
    );
  return (
    <TimeChart
      title={text.requests}
      unit="/s"
      points={points}
      start={first.at}
      end={points.at(-1)!.at}
      isStacked
      series={[
        { name: text.reads, color: 'ramp-5', valueOf: ({ rates }) => rates.reads },
        { name: text.writes, color: 'ramp-4', valueOf: ({ rates }) => rates.writes },
        { name: text.queries, color: 'ramp-3', valueOf: ({ rates }) => rates.queries },
      ]}
    />
  );
}
