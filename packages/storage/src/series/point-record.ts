import { makeObject, type Value, type ValueObject } from '@themisdb/base';
import type { Uuid } from '@themisdb/protocol';
import type { AttributePath } from '@themisdb/catalog';
import { valueOfPath, type PathReader } from '../format/codec/path-reader.ts';
import type { StoredRecord, Timestamp } from '../contract/transaction.ts';

/** The properties that all points of a series share. */
export interface SeriesOfPoints {
  readonly uuid: Uuid;
  readonly version: Timestamp;
  readonly tags: ValueObject;
}

/** A point as a row: `{time, value}` and the tags of its series. */
export class PointRecord implements StoredRecord {
  readonly #series: SeriesOfPoints;
  readonly time: number;
  readonly value: number;

  constructor(series: SeriesOfPoints, time: number, value: number) {
    this.#series = series;
    this.time = time;
    this.value = value;
  }

  get byteLength(): number {
    return 16;
  }

  get uuid(): Uuid {
    return this.#series.uuid;
  }

  /** The version of the series. Points have no version of their own. */
  get version(): Timestamp {
    return this.#series.version;
  }

  document(): ValueObject {
    const out = makeObject();
    out['time'] = this.time;
    out['value'] = this.value;
    const { tags } = this.#series;
    for (const name of Object.keys(tags)) out[name] = tags[name]!;
    return out;
  }

  read(path: AttributePath): Value {
    const { steps, expandAfter } = path;
    if (steps.length === 1 && expandAfter === undefined) {
      if (steps[0] === 'time') return this.time;
      if (steps[0] === 'value') return this.value;
    }
    return valueOfPath(this.#series.tags, path);
  }

  readPaths({ paths }: PathReader, target: Value[], offset = 0): void {
    for (let i = 0; i < paths.length; i++) target[offset + i] = this.read(paths[i]!);
  }
}
