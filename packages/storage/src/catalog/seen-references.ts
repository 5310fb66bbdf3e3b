import { thresholds, type Value } from '@themisdb/base';
import type { CollectionInfo, ForeignKeySpec } from '@themisdb/catalog';
import { stringifyJson } from '@themisdb/protocol';
import { PathReader } from '../format/codec/path-reader.ts';
import { columnPairsOf } from './keys.ts';

/** Remembers the values of a foreign key in many rows, so that each is looked up once. It forgets them if they are too many. */
export class SeenReferences {
  /** Reads the columns of the key. The caller lets it fill `values`. */
  readonly reader: PathReader;
  readonly values: Value[] = [];
  readonly #seen = new Set<Value>();

  constructor({ shardKey }: CollectionInfo, key: ForeignKeySpec) {
    const names = [
      ...columnPairsOf(key).map(({ column }) => column),
      ...(key.includesShardKey === true ? [shardKey!] : []),
    ];
    this.reader = new PathReader(names.map((name) => ({ steps: [name] })));
  }

  /** Remembers the present `values`, and returns whether they are new. */
  addValues(): boolean {
    const { values } = this;
    const seen = this.#seen;
    if (seen.size > thresholds.checkedValuesMax) seen.clear();
    return seen.size < seen.add(values.length === 1 ? values[0]! : stringifyJson(values)).size;
  }
}
