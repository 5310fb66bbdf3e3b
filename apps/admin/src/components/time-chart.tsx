import type { ReactElement } from 'react';
import {
  Area,
  CartesianGrid,
  ComposedChart,
  Line,
  ResponsiveContainer,
  Tooltip,
  XAxis,
  YAxis,
} from 'recharts';
import { spanOf, useFormat } from '../i18n/format.ts';
import { useWords } from '../i18n/language.ts';
import './time-chart.css';

/** A data point with a timestamp. */
interface Sample {
  /** Milliseconds since 1970. */
  readonly at: number;
}

export interface Series<T extends Sample> {
  readonly name: string;
  /** The name of a palette colour. */
  readonly color: string;
  readonly valueOf: (point: T) => number | undefined;
}

interface TimeChartProps<T extends Sample> {
  readonly title: string;
  readonly unit: string;
  readonly points: readonly T[];
  readonly start: number;
  readonly end: number;
  readonly series: readonly Series<T>[];
  readonly isStacked: boolean;
  /** Whether the value axis starts at 0 rather than near the lowest value. Defaults to true. */
  readonly isFromZero?: boolean;
  /** The line is broken between points that are further apart than this. */
  readonly gapMs?: number;
  readonly note?: string | undefined;
}

/** A line chart over time. All charts on a page share the same time axis. */
export function TimeChart<T extends Sample>({
  title,
  unit,
  points,
  start,
  end,
  series,
  isStacked,
  isFromZero = true,
  gapMs = Infinity,
  note,
}: TimeChartProps<T>): ReactElement {
  const format = useFormat();
  const rows = rowsOf(points, series, gapMs);
  const last = points.at(-1);
  const span = spanOf(rows.flatMap((row) => series.map(({ name }) => row[name])));
  const shown = (value: number | undefined): string =>
    value === undefined ? '–' : format.measure(value, span);
  const nothing = useWords({ en: 'no data in this period', de: 'keine in dieser Zeit' });
  const isEmpty = points.every((point) =>
    series.every(({ valueOf }) => valueOf(point) === undefined),
  );
  const tick = { fontSize: 11, fill: 'var(--t-palette-text-secondary)' };
  return (
    <section className="pane" aria-label={title}>
      <div className="ph">
        <h2>{title}</h2>
        <div className="legend end">
          {series.map(({ name, color, valueOf }) => (
            <span key={name}>
              <i style={{ borderColor: `var(--t-palette-${color})` }} />
              {name} <b>{shown(last && valueOf(last))}</b> {unit}
            </span>
          ))}
        </div>
      </div>
      <div className="time-chart" role="img" aria-label={title}>
        {isEmpty && <span className="cap">{nothing}</span>}
        <ResponsiveContainer>
          <ComposedChart data={rows} syncId="metrics" syncMethod="value" accessibilityLayer={false}>
            <CartesianGrid vertical={false} stroke="var(--t-palette-divider)" />
            <XAxis
              dataKey="at"
              type="number"
              domain={[start, end]}
              allowDataOverflow
              tick={tick}
              tickLine={false}
              axisLine={false}
              tickCount={6}
              tickFormatter={(at: number) => format.axisTime(new Date(at), end - start)}
            />
            <YAxis
              tick={tick}
              tickLine={false}
              axisLine={false}
              width="auto"
              tickCount={isFromZero ? 3 : 5}
              domain={[isFromZero ? 0 : 'auto', 'auto']}
              tickFormatter={shown}
            />
            <Tooltip
              isAnimationActive={false}
              cursor={{ stroke: 'var(--t-palette-text-primary)' }}
              itemStyle={{ color: 'var(--t-palette-text-primary)' }}
              contentStyle={{
                background: 'var(--t-palette-background-paper)',
                border: 0,
                borderRadius: 8,
                boxShadow: 'var(--t-shadows-8)',
                fontSize: 12,
              }}
              labelFormatter={(at) => format.axisTime(new Date(Number(at)), end - start, true)}
              formatter={(value) => `${shown(Number(value))} ${unit}`}
            />
            {series.map(({ name, color }) => {
              const stroke = `var(--t-palette-${color})`;
              return isStacked ? (
                <Area
                  key={name}
                  dataKey={name}
                  stackId="all"
                  stroke="none"
                  fill={stroke}
                  fillOpacity={1}
                  isAnimationActive={false}
                />
              ) : (
                <Line
                  key={name}
                  dataKey={name}
                  stroke={stroke}
                  strokeWidth={1.5}
                  dot={
                    rows.some((_, at) => isAlone(rows, name, at)) &&
                    (({ cx, cy, index }) =>
                      isAlone(rows, name, index) && (
                        <circle key={index} cx={cx} cy={cy} r={2} fill={stroke} />
                      ))
                  }
                  isAnimationActive={false}
                />
              );
            })}
          </ComposedChart>
        </ResponsiveContainer>
      </div>
      {note !== undefined && <p className="cap">{note}</p>}
    </section>
  );
}

type Row = Readonly<Record<string, number | null>>;

/**
 * Whether a value has a gap on both sides. Such a value is not part of any line, so it is drawn as a
 * dot.
 */
function isAlone(rows: readonly Row[], name: string, at: number): boolean {
  const has = (index: number): boolean => typeof rows[index]?.[name] === 'number';
  return has(at) && !has(at - 1) && !has(at + 1);
}

function rowsOf<T extends Sample>(
  points: readonly T[],
  series: readonly Series<T>[],
  gapMs: number,
): Row[] {
  const rows: Row[] = [];
  let before = points[0]?.at ?? 0;
  for (const point of points) {
    if (point.at - before > gapMs) {
      rows.push({ at: before + 1, ...Object.fromEntries(series.map(({ name }) => [name, null])) });
    }
    before = point.at;
    const values = series.map(({ name, valueOf }) => [name, valueOf(point) ?? null]);
    rows.push({ at: point.at, ...Object.fromEntries(values) });
  }
  return rows;
}
