import type { ReactElement } from 'react';
import { Empty, Loading } from '../../components/states.tsx';
import { TimeChart } from '../../components/time-chart.tsx';
import { useFormat } from '../../i18n/format.ts';
import { useWords } from '../../i18n/language.ts';
import type { ChartBody, Row } from './charts.ts';
import { words } from './texts.ts';

/** More charts than this are slow to draw and hard to compare. */
const chartsMax = 12;

interface SeriesChartsProps {
  readonly charts: readonly ChartBody[];
  readonly from: number;
  readonly to: number;
  readonly isPending: boolean;
}

export function SeriesCharts({ charts, from, to, isPending }: SeriesChartsProps): ReactElement {
  const text = useWords(words);
  const format = useFormat();
  if (isPending) return <Loading />;
  if (charts.length === 0) return <Empty title={text.nothing} why={text.any} />;
  return (
    <div className="scroll" tabIndex={0} role="region" aria-label={text.charts}>
      <div className={`panes ${charts.length > 1 ? 'g2' : 'one'}`}>
        {charts.slice(0, chartsMax).map(({ title, lines, rows, more }) => (
          <TimeChart<Row>
            key={title}
            title={title || text.title}
            unit=""
            points={rows}
            start={from}
            end={to}
            isStacked={false}
            isFromZero={false}
            series={lines.map((name, line) => ({
              name,
              color: `series-${line + 1}`,
              valueOf: ({ values }) => values[line] ?? undefined,
            }))}
            note={more > 0 ? text.more(format.number(more)) : undefined}
          />
        ))}
      </div>
      {charts.length > chartsMax && (
        <p className="pane dim">{text.more(format.number(charts.length - chartsMax))}</p>
      )}
    </div>
  );
}
