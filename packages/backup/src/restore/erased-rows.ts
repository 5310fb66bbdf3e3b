// Keeps erased people out of a restore, so that their data never reaches a file of the new database.
//
// The list has the rows that the cluster still knew at the erasure. A backup can have further ones, which were deleted earlier,
// and rows that refer to those. The parts are therefore read beforehand, until a pass marks no further row.
import { objectFrom, type ValueObject } from '@themisdb/base';
import { sqlKindOf, type CollectionInfo } from '@themisdb/catalog';
import {
  Traces,
  type Cause,
  type ListedErasure,
  type TracedRow as Row,
  type TracedTable as Table,
} from '@themisdb/database';
import { uuidNamespaceOf, type NdjsonSink } from '@themisdb/protocol';
import { documentsInRun, seriesKeyOf } from '@themisdb/storage';
import type { BackedUpChange } from '../format/format.ts';
import type { BackedUpRun } from '../format/run-frames.ts';
import { parsing, type RowSink } from './part-reader.ts';
import type { CollectionHistory, Timeline } from './timeline.ts';

const rowIn =
  (document: ValueObject): Row =>
  (attribute) =>
    Object.hasOwn(document, attribute) ? document[attribute]! : null;

/** The erasures that concern one collection of a backup. Its documents must have the columns of the target time. */
export class ErasedRows implements RowSink {
  readonly #traces: Traces;
  readonly #table: Table;
  readonly #history: CollectionHistory;
  /** In a pass: the rows whose latest version goes, by their keys. */
  readonly #found = new Map<string, { readonly row: Row; readonly cause: Cause }>();
  /** Whether a pass has found that the collection is a materialized view whose rows go. */
  isEmptied = false;

  constructor(traces: Traces, table: Table, history: CollectionHistory) {
    this.#traces = traces;
    this.#table = table;
    this.#history = history;
  }

  get isConcerned(): boolean {
    return this.#traces.concerns(this.#table);
  }

  /** Whether a pass has to read the collection. */
  get isFollowed(): boolean {
    if (!this.isConcerned) return false;
    return this.#isView ? !this.isEmptied : this.#traces.references.to(this.#table).length > 0;
  }

  get #isView(): boolean {
    return sqlKindOf(this.#table) === 'materialized view';
  }

  /** Returns what remains of a version of a document. */
  remainderOf(document: ValueObject, version: string): ValueObject | undefined {
    const { cause, cleared } = this.#traces.judge(this.#table, rowIn(document), version);
    if (cause !== undefined) return undefined;
    if (cleared.length === 0) return document;
    return objectFrom({ ...document, ...Object.fromEntries(cleared.map((name) => [name, null])) });
  }

  keepsSeries(tags: ValueObject, version: string): boolean {
    return this.remainderOf(this.#seriesOf(tags), version) !== undefined;
  }

  /** Marks the rows that a pass has found. Returns whether any is new. */
  endPass(): boolean {
    const found = [...this.#found.values()];
    this.#found.clear();
    return found.map(({ row, cause }) => this.#traces.mark(this.#table, row, cause)).includes(true);
  }

  documentsOf(version: string): NdjsonSink {
    return parsing((document) => this.#note(this.#history.upgraded(document, version), version));
  }

  apply(change: BackedUpChange): void {
    const { version } = change;
    if ('put' in change) this.#note(this.#history.upgraded(change.put, version), version);
    else if ('points' in change) this.#note(this.#seriesOf(change.points.tags), version);
  }

  addRun({ indexId, file }: BackedUpRun, _: boolean, version: string): Promise<void> {
    const { layout, spec } = this.#history.last;
    if (indexId === 0)
      for (const document of documentsInRun({ layout, columns: spec.columns }, file))
        this.#note(document, version);
    return Promise.resolve();
  }

  flush(): Promise<void> {
    return Promise.resolve();
  }

  #seriesOf(tags: ValueObject): ValueObject {
    return objectFrom({ ...tags, _key: seriesKeyOf(this.#table as CollectionInfo, tags) });
  }

  #note(document: ValueObject, version: string): void {
    const [row, key] = [rowIn(document), document['_key'] as string];
    const { cause } = this.#traces.judge(this.#table, row, version);
    if (cause === undefined) this.#found.delete(key);
    else if (this.#isView) this.isEmptied = true;
    else this.#found.set(key, { row, cause });
  }
}

/** Names the tables of other clusters' erasures that a backup lacks. Only their names could identify them there. */
export function missingTables(timeline: Timeline, erasures: readonly ListedErasure[]): Set<string> {
  const present = new Set(
    timeline.collections.map(({ last }) => `${last.namespace}/${last.spec.name}`),
  );
  return new Set(
    erasures
      .filter(({ origin }) => origin !== undefined)
      .flatMap(({ namespace, tables }) => tables.map(({ name }) => `${namespace}/${name}`))
      .filter((name) => !present.has(name)),
  );
}

/**
 * Finds the collections of a backup that have erased rows, by their ids in it.
 * @param read Passes all parts to some sinks.
 */
export async function findErasedRows(
  timeline: Timeline,
  erasures: readonly ListedErasure[],
  read: (sinks: ReadonlyMap<number, RowSink>) => Promise<void>,
): Promise<Map<number, ErasedRows>> {
  const all: [number, ErasedRows][] = [];
  for (const namespace of new Set(erasures.map((each) => each.namespace))) {
    const histories = timeline.collections.filter(({ last }) => last.namespace === namespace);
    const tables = histories.map(({ last: { id, spec } }) => ({
      ...spec,
      oid: spec.oid ?? -id,
      type: spec.type ?? 'document',
      uuidNamespace: uuidNamespaceOf(namespace),
    }));
    const traces = new Traces(
      tables,
      erasures.filter((each) => each.namespace === namespace),
    );
    for (const [n, history] of histories.entries())
      all.push([history.last.id, new ErasedRows(traces, tables[n]!, history)]);
  }
  for (let isGrowing = true; isGrowing;) {
    const followed = all.filter(([, rows]) => rows.isFollowed);
    if (followed.length > 0) await read(new Map(followed));
    isGrowing = followed.map(([, rows]) => rows.endPass()).includes(true);
  }
  return new Map(all.filter(([, rows]) => rows.isConcerned));
}
