import type { Value, ValueObject } from '@themisdb/base';
import { identityKey } from '@themisdb/expression';
import type { TableColumn } from '@themisdb/planner';
import type { Fields } from './copy-format.ts';

/** The tags of a series, and the time, the value and the line of each of its points. */
export type CopiedSeries = [tags: ValueObject, times: Value[], values: Value[], lines: number[]];

export interface PointParser {
  /** Returns the stored form of a field. */
  field(column: TableColumn, text: string | null, line: number): Value;
  /** Returns the entity that INSERT would write for some fields. */
  document(fields: Fields, line: number): ValueObject;
}

const pointsMax = 32_768;
const seriesMax = 2048;
const tagUnitsMax = 2 ** 20;

/** Collects the rows of a COPY into a time series as columns for each series, whose tags are parsed only once. */
export class PointBatch {
  readonly #columns: readonly TableColumn[];
  readonly #timeAt: number;
  readonly #valueAt: number;
  readonly #parser: PointParser;
  /** By their tags. Several texts can stand for the same tags, whose points must not share a time either. */
  readonly #series = new Map<string, CopiedSeries>();
  readonly #byTexts = new Map<string, CopiedSeries>();
  #points = 0;
  #tagUnits = 0;

  /** Whether some columns have the time and the value. */
  static accepts(columns: readonly TableColumn[]): boolean {
    return ['time', 'value'].every((name) => columns.some((each) => each.name === name));
  }

  constructor(columns: readonly TableColumn[], parser: PointParser) {
    this.#columns = columns;
    this.#timeAt = columns.findIndex(({ name }) => name === 'time');
    this.#valueAt = columns.findIndex(({ name }) => name === 'value');
    this.#parser = parser;
  }

  get isFull(): boolean {
    return (
      this.#points >= pointsMax || this.#byTexts.size >= seriesMax || this.#tagUnits >= tagUnitsMax
    );
  }

  add(fields: Fields, line: number): void {
    const [, times, values, lines] = this.#seriesOf(fields, line);
    times.push(this.#parse(fields, this.#timeAt, line));
    values.push(this.#parse(fields, this.#valueAt, line));
    lines.push(line);
    this.#points++;
  }

  /** Returns the series, and empties the batch. */
  take(): CopiedSeries[] {
    const series = [...this.#series.values()];
    this.#series.clear();
    this.#byTexts.clear();
    this.#points = 0;
    this.#tagUnits = 0;
    return series;
  }

  #parse(fields: Fields, at: number, line: number): Value {
    return this.#parser.field(this.#columns[at]!, fields[at]!, line);
  }

  #seriesOf(fields: Fields, line: number): CopiedSeries {
    let key = '';
    for (let i = 0; i < fields.length; i++)
      if (i !== this.#timeAt && i !== this.#valueAt) key += `${fields[i]?.length} ${fields[i]}`;
    let series = this.#byTexts.get(key);
    if (series === undefined) {
      const { time: _time, value: _value, ...tags } = this.#parser.document(fields, line);
      const name = nameOf(tags) ?? key;
      series = this.#series.get(name) ?? [tags, [], [], []];
      this.#series.set(name, series);
      this.#byTexts.set(key, series);
      this.#tagUnits += key.length;
    }
    return series;
  }
}

/** Returns undefined for tags that are objects, which no series has. */
function nameOf(tags: ValueObject): string | undefined {
  const names = Object.keys(tags).filter((name) => tags[name] !== null);
  return identityKey(
    names.sort().flatMap((name) => [name, tags[name]!]),
    Infinity,
  );
}
