// Recognizes the data of erased people by keyed hashes, in the history of a cluster and in its backups alike.
//
// A version of a row is judged on its own, and only by erasures that are later than it:
// - It goes if its row is marked, or if it refers to a marked row.
// - It only loses such a reference if the foreign key sets null or a default, if it lies in the person's own table,
//   or if it is an element of an array, which refers to other people too.
// - It goes if it lies in a materialized view that may have read such a row.
//
// A marked table stands for every table with its oid or its name. That covers renamed, rewritten and restored forms of it.
// In the backups of another cluster, only the name counts, because any table may have that oid there.
import { isArray } from '@themisdb/base';
import { isTemporary, ownColumnsIn, sqlKindOf, type CollectionInfo } from '@themisdb/catalog';
import {
  keyText,
  References,
  rowOf,
  valuesText,
  type Reference,
  type Row,
  type Table,
} from '@themisdb/models';
import { attributeOfColumn } from '@themisdb/protocol';
import { formatTimestamp, type Eraser } from '@themisdb/storage';
import { viewsDerivedFrom } from './derived-views.ts';
import { keyedHash } from './keyed-hash.ts';

/**
 * What a hash can stand for:
 * - `keys`: the `_key` of an erased row.
 * - `primaryKeys`: its primary key, which identifies it in a form of the table that has other keys.
 * - `values`: other columns of it to which a foreign key refers. In an old backup, they may be another person's.
 * - `erased`, `affected`: the uuid of such a row, or of one that stays. See `Eraser.judgeChange`.
 */
const markKinds = ['keys', 'primaryKeys', 'values', 'erased', 'affected'] as const;
type MarkKind = (typeof markKinds)[number];

export interface MarkedTable {
  readonly oid: number;
  readonly name: string;
  /** Whether it is the person's own table, or a partition of it. */
  readonly isSubject: boolean;
  readonly primaryKey?: readonly string[] | undefined;
  readonly marks: { readonly [Kind in MarkKind]?: readonly string[] | undefined };
}

/** An erasure without anything that names the person. */
export interface ListedErasure {
  readonly id: string;
  readonly namespace: string;
  /** The timestamp of the removal. */
  readonly version: string;
  readonly hashKey: string;
  readonly tables: readonly MarkedTable[];
  /** The source that has erased the rows, if it is not the one whose backup is restored. */
  readonly origin?: string | undefined;
}

/** The erasure to which a mark belongs. */
export interface Cause {
  readonly version: string;
  /** The oids of the tables that are `MarkedTable.isSubject`. */
  readonly subjects: ReadonlySet<number>;
}

/** Without a cause, the version stays, and `cleared` has the attributes that become null. */
export interface Verdict {
  readonly cause?: Cause | undefined;
  readonly cleared: readonly string[];
}

interface TableMarks {
  readonly causes: Readonly<Record<MarkKind, Map<string, Cause>>>;
  /** The columns of each primary key that has been marked. */
  readonly primaryKeys: Map<string, readonly string[]>;
}

/** 128 bits. */
const hashLength = 32;

export class Traces {
  readonly references: References;
  readonly #hashKeys: readonly string[];
  readonly #tables = new Map<number, TableMarks>();
  /** By the oid of each materialized view: the latest erasure that empties it. */
  readonly #views = new Map<number, Cause>();

  /**
   * @param objects The entries of a namespace, the present ones first.
   * @param erasures At least one, all of that namespace.
   */
  constructor(objects: readonly Table[], erasures: readonly ListedErasure[]) {
    const tables = objects.filter(isPermanentTable);
    this.references = new References(tables);
    this.#hashKeys = [...new Set(erasures.map(({ hashKey }) => hashKey))];
    for (const { version, tables: marked, origin } of erasures) {
      const formsOf = ({ oid, name }: MarkedTable): Table[] =>
        tables.filter(
          (table) => table.name === name || (origin === undefined && table.oid === oid),
        );
      const subjects = marked.filter(({ isSubject }) => isSubject).flatMap(formsOf);
      const cause = { version, subjects: new Set(subjects.map(({ oid }) => oid)) };
      for (const { oid } of viewsDerivedFrom(cause.subjects, this.references, objects))
        if ((this.#views.get(oid)?.version ?? '') < version) this.#views.set(oid, cause);
      for (const each of marked)
        for (const table of formsOf(each))
          for (const kind of markKinds)
            for (const hash of each.marks[kind] ?? [])
              this.#add(table, kind, hash, cause, each.primaryKey);
    }
  }

  /** Whether any row of a table can get a verdict. */
  concerns(table: Table): boolean {
    return (
      this.#tables.has(table.oid) ||
      this.#views.has(table.oid) ||
      this.references
        .from(table)
        .some((each) =>
          each.kind === 'edge' ? this.#tables.size > 0 : this.#tables.has(each.to.oid),
        )
    );
  }

  judge(table: Table, row: Row, version: string): Verdict {
    const own = this.causeOf(table, row, version);
    if (own !== undefined) return { cause: own, cleared: [] };
    const cleared: string[] = [];
    for (const reference of this.references.from(table)) {
      if (this.isListedIn(reference, row, version)) cleared.push(...reference.columns);
      const cause = this.causeBehind(reference, row, version);
      if (cause === undefined) continue;
      const isKept = cause.subjects.has(table.oid) && reference.kind !== 'edge';
      if (!isKept && !setsColumns(reference)) return { cause, cleared: [] };
      cleared.push(...clearedBy(reference));
    }
    return {
      cleared: cleared.length === 0 ? cleared : [...cleared, ...generatedFrom(table, cleared)],
    };
  }

  /** Returns the erasure that has marked a row itself. */
  causeOf(table: Table, row: Row, version: string): Cause | undefined {
    const emptying = this.#views.get(table.oid);
    if (emptying !== undefined) return version < emptying.version ? emptying : undefined;
    const marks = this.#tables.get(table.oid);
    if (marks === undefined) return undefined;
    const own = table.sql?.primaryKey?.columns.join();
    // The same `_key` can name another row if it comes from other columns.
    const others = [...marks.primaryKeys.values()].filter(
      (columns) =>
        columns.join() !== own &&
        columns.every((column) => table.columns?.some(({ name }) => name === column)),
    );
    const texts = [...(own === undefined ? [] : [table.sql!.primaryKey!.columns]), ...others].map(
      (columns) => valuesText(table, columns, row),
    );
    return (
      texts.map((text) => this.#find(table, ['primaryKeys'], text, version)).find(Boolean) ??
      (others.length > 0 ? undefined : this.#find(table, ['keys'], keyTextOf(row), version))
    );
  }

  /** Returns the erasure that has marked the row to which a row refers. */
  causeBehind(reference: Reference, row: Row, version: string): Cause | undefined {
    const referent = this.references.referentOf(reference, row);
    const kinds = ['keys', 'primaryKeys', 'values'] as const;
    return referent && this.#find(referent.table, kinds, referent.text, version);
  }

  /** Whether a declared reference holds an array, of which an element refers to a marked row. */
  isListedIn(reference: Reference, row: Row, version: string): boolean {
    const value = reference.kind === 'declared' ? row(reference.columns[0]!) : null;
    return (
      isArray(value) &&
      value.some((each) => this.causeBehind(reference, () => each, version) !== undefined)
    );
  }

  /**
   * Marks a row. Returns whether that has added anything.
   * @param references Those that lead to the row.
   */
  mark(
    table: Table,
    row: Row,
    cause: Cause,
    references: readonly Reference[] = this.references.to(table),
  ): boolean {
    const primaryKey = table.sql?.primaryKey?.columns;
    const [key, primaryKeyText] = identityOf(table, row);
    const add = (kind: MarkKind, text: string | undefined): boolean =>
      text !== undefined && this.#add(table, kind, this.#hashOf(text), cause, primaryKey);
    return [
      add('keys', key),
      add('primaryKeys', primaryKeyText),
      this.markValues(table, row, cause, references),
    ].includes(true);
  }

  /** Like `mark`, but only for the other unique values of a row, which can differ between its versions. */
  markValues(table: Table, row: Row, cause: Cause, references: readonly Reference[]): boolean {
    const own = identityOf(table, row);
    return references
      .flatMap(
        (each) => (each.kind === 'foreign key' && valuesText(table, each.targets, row)) || [],
      )
      .filter((text) => !own.includes(text))
      .map((text) => this.#add(table, 'values', this.#hashOf(text), cause, undefined))
      .includes(true);
  }

  markChanges(table: Table, uuid: string, kind: 'erased' | 'affected', cause: Cause): void {
    this.#add(table, kind, this.#hashOf(uuid), cause, undefined);
  }

  /** Lists the marks, which must all have one cause. */
  marked({ subjects }: Cause): MarkedTable[] {
    return [...new Set([...subjects, ...this.#tables.keys()])].map((oid) => {
      const { name, sql } = this.references.tables.find((table) => table.oid === oid)!;
      const causes = this.#tables.get(oid)?.causes;
      const marks = Object.fromEntries(
        markKinds.map((kind) => [kind, [...(causes?.[kind].keys() ?? [])]]),
      );
      // A row that is known only by its key may lack the mark of its primary key.
      const isKnown = marks['primaryKeys']!.length >= marks['keys']!.length;
      const primaryKey = isKnown ? sql?.primaryKey?.columns : undefined;
      return { oid, name, isSubject: subjects.has(oid), primaryKey, marks };
    });
  }

  /** See `Eraser.judgeChange`. */
  changesOf(table: Table, uuid: string, version: string): ReturnType<Eraser['judgeChange']> {
    if (version < (this.#views.get(table.oid)?.version ?? '')) return 'erased';
    return (['erased', 'affected'] as const).find(
      (kind) => this.#find(table, [kind], uuid, version) !== undefined,
    );
  }

  #hashOf(text: string, hashKey: string = this.#hashKeys[0]!): string {
    return keyedHash(hashKey, text).slice(0, hashLength);
  }

  #find(
    table: Table,
    kinds: readonly MarkKind[],
    text: string | undefined,
    version: string,
  ): Cause | undefined {
    const causes = this.#tables.get(table.oid)?.causes;
    if (causes === undefined || text === undefined) return undefined;
    return this.#hashKeys
      .map((hashKey) => this.#hashOf(text, hashKey))
      .flatMap((hash) => kinds.flatMap((kind) => causes[kind].get(hash) ?? []))
      .find((cause) => version < cause.version);
  }

  #add(
    { oid }: Table,
    kind: MarkKind,
    hash: string,
    cause: Cause,
    primaryKey: readonly string[] | undefined,
  ): boolean {
    if (!this.#tables.has(oid)) {
      const causes = Object.fromEntries(markKinds.map((each) => [each, new Map<string, Cause>()]));
      this.#tables.set(oid, { causes: causes as TableMarks['causes'], primaryKeys: new Map() });
    }
    const { causes, primaryKeys } = this.#tables.get(oid)!;
    if (kind === 'primaryKeys' && primaryKey !== undefined)
      primaryKeys.set(primaryKey.join(), primaryKey);
    if ((causes[kind].get(hash)?.version ?? '') >= cause.version) return false;
    causes[kind].set(hash, cause);
    return true;
  }
}

export function isPermanentTable(object: Table): boolean {
  return sqlKindOf(object) === 'table' && !isTemporary(object.name);
}

function keyTextOf(row: Row): string {
  return keyText(row('_key') as string);
}

function identityOf(table: Table, row: Row): [key: string, primaryKey: string | undefined] {
  const primaryKey = table.sql?.primaryKey?.columns;
  return [keyTextOf(row), primaryKey && valuesText(table, primaryKey, row)];
}

/** The generated columns that may copy some attributes. */
function generatedFrom({ columns = [] }: Table, attributes: readonly string[]): string[] {
  return columns
    .filter(
      ({ generated, sql }) =>
        generated !== undefined &&
        sql?.expression !== undefined &&
        ownColumnsIn(sql.expression).some((name) => attributes.includes(attributeOfColumn(name))),
    )
    .map(({ name }) => name);
}

export function setsColumns(reference: Reference): boolean {
  return reference.kind === 'foreign key' && reference.spec.onDelete?.startsWith('set') === true;
}

/** The columns of a reference that become null. A shard key never does. */
export function clearedBy(reference: Reference): readonly string[] {
  if (reference.kind !== 'foreign key') return reference.columns;
  const { columns, spec, from } = reference;
  const cleared = columns.filter(
    (name, i) => spec.deleteSets?.includes(i) !== false && name !== from.shardKey,
  );
  return cleared.length > 0 ? cleared : columns;
}

/** The form of an erasure that a backup target gets. */
export function forTarget({
  id,
  namespace,
  version,
  hashKey,
  tables,
}: ListedErasure): ListedErasure {
  const portable = tables.map(({ marks: { keys, primaryKeys }, ...table }) => ({
    ...table,
    marks: { keys, primaryKeys },
  }));
  return { id, namespace, version, hashKey, tables: portable };
}

/** @param tablesOf Lists the present and the dropped collections of a namespace. */
export function eraserOf(
  erasures: readonly ListedErasure[],
  tablesOf: (namespace: string) => readonly CollectionInfo[],
): Eraser {
  const traces = new Map(
    [...new Set(erasures.map(({ namespace }) => namespace))].map((name) => {
      const own = erasures.filter(({ namespace }) => namespace === name);
      return [name, new Traces(tablesOf(name), own)];
    }),
  );
  return {
    concerns: (table) => traces.get(table.namespace)?.concerns(table) === true,
    judge(table, record) {
      const version = formatTimestamp(record.version);
      const { cause, cleared } = traces.get(table.namespace)!.judge(table, rowOf(record), version);
      return cause === undefined ? cleared : 'erased';
    },
    // The removal itself quotes the row too.
    judgeChange: (table, uuid, version) =>
      traces.get(table.namespace)?.changesOf(table, uuid, formatTimestamp(version - 1n)),
  };
}
