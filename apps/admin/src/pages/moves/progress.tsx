import type { ReactElement } from 'react';
import { Pane } from '../../components/pane.tsx';
import { ShardChip } from '../../components/ring/ring.tsx';
import { TimeChart } from '../../components/time-chart.tsx';
import { useMetrics } from '../../server/metrics.ts';
import type { Job, RangeMove } from '../../server/moves.ts';
import { useFormat } from '../../i18n/format.ts';
import { useWords } from '../../i18n/language.ts';
import { Ranges } from './tables.tsx';
import { words } from './texts.ts';
import './progress.css';

interface ProgressProps {
  readonly job: Job;
  readonly remaining: readonly RangeMove[];
}

export function Progress({ job, remaining }: ProgressProps): ReactElement {
  const text = useWords(words);
  const format = useFormat();
  const { from, to } = remaining[0] ?? job.ranges[0]!;
  const { done, bytes, entities, remaining_ms, bytes_per_second, is_throttled } = job.progress;
  const figures = [
    [
      text.rate,
      bytes_per_second === undefined ? '–' : `${format.bytes(bytes_per_second)}/s`,
      is_throttled === true ? text.heldBack : text.limit(format.bytes(job.bytes_per_second)),
    ],
    [text.documents, format.number(entities), text.soFar],
    [text.size, format.bytes(bytes), text.soFar],
    [
      text.doneAt,
      remaining_ms === undefined ? '–' : format.time(new Date(Date.now() + remaining_ms)),
      text.began(format.time(new Date(job.created))),
    ],
  ];
  return (
    <>
      <div className="sect flow">
        <ShardChip id={from} />
        <div className="grow">
          <div
            className="meter"
            role="progressbar"
            aria-label={text.progress}
            aria-valuenow={Math.floor(100 * done)}
          >
            <i style={{ width: `${100 * done}%` }} />
          </div>
          <div className="row cap">
            <span className="grow">{format.percent(done)}</span>
            {remaining_ms !== undefined && text.left(format.duration(remaining_ms))}
          </div>
        </div>
        <ShardChip id={to} />
      </div>
      <div className="panes move-figures">
        {figures.map(([title, value, note]) => (
          <div key={title} className="pane">
            <h3>{title}</h3>
            <div className="num">{value}</div>
            <div className="cap">{note}</div>
          </div>
        ))}
      </div>
      <div className="panes halves">
        <Pane isFlush title={text.remaining} count={remaining.length}>
          <Ranges label={text.remaining} ranges={remaining} />
        </Pane>
        <Latency />
      </div>
    </>
  );
}

function Latency(): ReactElement {
  const text = useWords(words);
  const points = useMetrics(15).data?.points ?? [];
  if (points.length < 2) return <div />;
  return (
    <TimeChart
      title={text.notice}
      unit="ms"
      points={points}
      start={points[0]!.at}
      end={points.at(-1)!.at}
      isStacked={false}
      series={[
        { name: text.reads, color: 'ramp-3', valueOf: ({ p99 }) => p99.reads },
        { name: text.writes, color: 'ramp-5', valueOf: ({ p99 }) => p99.writes },
      ]}
    />
  );
}
