import { stringifyJson } from '@themisdb/client';
import { useCallback, useMemo, useState, type ReactElement } from 'react';
import {
  Bar,
  CartesianGrid,
  ComposedChart,
  Line,
  ResponsiveContainer,
  Tooltip,
  XAxis,
  YAxis,
} from 'recharts';
import { MenuButton } from '../../../components/menu-button.tsx';
import { Segments } from '../../../components/segments.tsx';
import { Empty } from '../../../components/states.tsx';
import { spanOf, useFormat } from '../../../i18n/format.ts';
import { useWords } from '../../../i18n/language.ts';
import { chartOptionsOf, withNumbers, type ChartOptions } from '../chart.ts';
import { words } from '../texts.ts';
import type { SqlResponse } from '@themisdb/protocol';
import { cellOf } from '../../../lib/columns.ts';

/** The maximum number of points that a chart draws. */
const pointsMax = 2_000;
const seriesMax = 6;

interface ChartViewProps {
  readonly rows: readonly unknown[];
  readonly declared: SqlResponse['columns'] | undefined;
}

export function ChartView({ rows: all, declared }: ChartViewProps): ReactElement {
  const text = useWords(words);
  // One more row shows that the chart is cut.
  const rows = useMemo(() => withNumbers(all.slice(0, pointsMax + 1), declared), [all, declared]);
  const drawable = useMemo(() => chartOptionsOf(rows), [rows]);
  if (drawable === undefined) return <Empty title={text.noChart} why={text.noChartWhy} />;
  return <Drawing key={drawable.axes.join()} rows={rows} drawable={drawable} />;
}

interface DrawingProps {
  readonly rows: readonly unknown[];
  readonly drawable: ChartOptions;
}

function Drawing({ rows, drawable }: DrawingProps): ReactElement {
  const text = useWords(words);
  const format = useFormat();
  const [axis, setAxis] = useState(drawable.axis);
  const [series, setSeries] = useState(drawable.series);
  const [isLine, setLine] = useState(drawable.isLine);
  const toggle = (name: string): void => {
    const next = series.includes(name)
      ? series.filter((other) => other !== name)
      : [...series, name];
    if (next.length > 0) setSeries(next.slice(-seriesMax));
  };
  const span = spanOf(rows.flatMap((row) => series.map((name) => cellOf(row, name))));
  // Recharts would leave out a row whose label is null.
  const labelOf = useCallback(
    (row: unknown) => {
      const value = cellOf(row, axis) ?? null;
      return typeof value === 'string' || typeof value === 'number' ? value : stringifyJson(value);
    },
    [axis],
  );
  const axisStyle = { fontSize: 11, fill: 'var(--t-palette-text-secondary)' };
  return (
    <div className="drawing">
      <div className="bar">
        <span className="cap">{text.axis}</span>
        <MenuButton
          label={`${text.axis}: ${axis}`}
          items={drawable.axes.map((name) => ({
            label: name,
            isChosen: name === axis,
            run: () => setAxis(name),
          }))}
        >
          {axis}
        </MenuButton>
        <span className="cap">{text.series}</span>
        <MenuButton
          label={`${text.series}: ${series.join(', ')}`}
          items={drawable.numbers.map((name) => ({
            label: name,
            isChosen: series.includes(name),
            run: () => toggle(name),
          }))}
        >
          {series.join(', ')}
        </MenuButton>
        <Segments
          label={text.chart}
          value={isLine ? 'line' : 'bar'}
          onChange={(value) => setLine(value === 'line')}
          options={[
            ['bar', text.bars],
            ['line', text.lines],
          ]}
        />
        {rows.length > pointsMax && (
          <span className="cap">{text.chartCut(format.number(pointsMax))}</span>
        )}
      </div>
      <div className="drawing-area">
        <ResponsiveContainer>
          <ComposedChart
            data={rows.slice(0, pointsMax) as Record<string, unknown>[]}
            margin={{ top: 16, right: 20, bottom: 8, left: 12 }}
          >
            <CartesianGrid vertical={false} stroke="var(--t-palette-divider)" />
            <XAxis
              dataKey={labelOf}
              tick={axisStyle}
              tickLine={false}
              stroke="var(--t-palette-divider)"
              minTickGap={16}
            />
            <YAxis
              tick={axisStyle}
              tickLine={false}
              axisLine={false}
              tickFormatter={(value: number) => format.measure(value, span)}
              width="auto"
            />
            <Tooltip
              isAnimationActive={false}
              cursor={{
                fill: 'var(--t-palette-background-hover)',
                stroke: 'var(--t-palette-border-strong)',
              }}
              contentStyle={{
                background: 'var(--t-palette-background-paper)',
                border: 0,
                borderRadius: 8,
                boxShadow: 'var(--t-shadows-8)',
              }}
              formatter={(value) =>
                typeof value === 'number' ? format.exact(value) : String(value)
              }
            />
            {series.map((name, i) => {
              const color = `var(--t-palette-series-${i + 1})`;
              return isLine ? (
                <Line
                  key={name}
                  dataKey={name}
                  stroke={color}
                  strokeWidth={1.5}
                  dot={false}
                  isAnimationActive={false}
                />
              ) : (
                <Bar
                  key={name}
                  dataKey={name}
                  fill={color}
                  maxBarSize={40}
                  isAnimationActive={false}
                />
              );
            })}
          </ComposedChart>
        </ResponsiveContainer>
      </div>
    </div>
  );
}
