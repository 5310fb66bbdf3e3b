import type { SeriesAggregateResponse, TagValue } from '@themisdb/protocol';

export type Tags = Readonly<Record<string, TagValue>>;

export interface Row {
  readonly at: number;
  /** One value per line. It is null if the bucket has no points of that line. */
  readonly values: readonly (number | null)[];
}

export interface ChartBody {
  /** The tag value that the chart's lines share. */
  readonly title: string;
  readonly lines: readonly string[];
  readonly rows: readonly Row[];
  /** The number of lines omitted to keep the chart legible. */
  readonly more: number;
}

/** The maximum number of lines in a chart, which is the number of available colours. */
const linesMax = 6;

/**
 * Tags that usually name the measured quantity, such as temperature or rainfall. Each quantity gets its own
 * chart, because different quantities cannot share an axis.
 */
const measures = ['measure', 'metric', 'measurement', 'field', 'quantity', 'sensor', 'name'];

export function measureOf(tags: readonly string[]): string | undefined {
  return measures.find((name) => tags.includes(name));
}

/** Builds one chart for each value of the tag `by`, with one line per series. */
export function chartsOf(
  series: SeriesAggregateResponse['series'],
  column: string,
  by: string | undefined,
): readonly ChartBody[] {
  const groups = new Map<string, SeriesAggregateResponse['series'][number][]>();
  for (const each of series) {
    const title = by === undefined ? '' : textOf(each.tags[by]);
    groups.set(title, [...(groups.get(title) ?? []), each]);
  }
  return [...groups].map(([title, members]) => {
    const drawn = members.slice(0, linesMax);
    return {
      title,
      lines: drawn.map(({ tags }) => labelOf(tags, by)),
      rows: rowsOf(drawn.map(({ times, columns }) => ({ times, values: columns[column] ?? [] }))),
      more: members.length - drawn.length,
    };
  });
}

/** Returns a label that distinguishes a series from the others in its chart. */
export function labelOf(tags: Tags, without?: string): string {
  const values = Object.entries(tags).flatMap(([name, value]) =>
    name === without ? [] : [textOf(value)],
  );
  return values.join(', ') || textOf(without === undefined ? undefined : tags[without]);
}

function textOf(value: TagValue | undefined): string {
  return value === undefined ? '–' : String(value);
}

interface Line {
  readonly times: readonly number[];
  readonly values: readonly (number | null)[];
}

function rowsOf(lines: readonly Line[]): readonly Row[] {
  const rows = new Map<number, (number | null)[]>();
  lines.forEach(({ times, values }, line) =>
    times.forEach((at, i) => {
      let row = rows.get(at);
      if (row === undefined) rows.set(at, (row = lines.map(() => null)));
      row[line] = values[i] ?? null;
    }),
  );
  return [...rows].map(([at, values]) => ({ at, values })).sort((a, b) => a.at - b.at);
}

/** Returns each tag with its values, sorted by name. */
export function tagValues(
  series: readonly { readonly tags: Tags }[],
): ReadonlyMap<string, readonly TagValue[]> {
  const found = new Map<string, Set<TagValue>>();
  for (const { tags } of series) {
    for (const [name, value] of Object.entries(tags)) {
      found.set(name, (found.get(name) ?? new Set()).add(value));
    }
  }
  return new Map([...found].map(([name, values]) => [name, [...values]]));
}
