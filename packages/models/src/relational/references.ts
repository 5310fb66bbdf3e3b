// All the ways in which one row can refer to another: a foreign key, an end of an edge, and the parameter `refers_to`.
// Both sides of a reference yield the same text, so they can be matched without the tables, and even by their hashes.
import { isThemisError, type Value } from '@themisdb/base';
import {
  declaredReferencesOf,
  encryptionOf,
  findNamed,
  shownNameOf,
  type CollectionInfo,
  type ForeignKeySpec,
} from '@themisdb/catalog';
import { splitEntityId, stringifyJson, type Uuid } from '@themisdb/protocol';
import {
  columnPairsOf,
  findColumn,
  keyOfPrimaryKey,
  shardKeyPosition,
  type StoredRecord,
  type Transaction,
} from '@themisdb/storage';
import { equalValueIn, hasSeveralForms, keyIn, noEqualValue } from './key-values.ts';
import { findMatching, pathOf } from './related-rows.ts';
import { storedFromText } from './sql-rules.ts';

/** A collection of a catalog or of a backup. */
export type Table = Pick<
  CollectionInfo,
  'oid' | 'name' | 'type' | 'columns' | 'foreignKeys' | 'shardKey' | 'sql' | 'encryption'
>;

/** Returns the stored value of an attribute, or null. */
export type Row = (attribute: string) => Value;

export type Reference = {
  readonly from: Table;
  /** The referring attributes. */
  readonly columns: readonly string[];
} & (
  | { readonly kind: 'edge' }
  | { readonly kind: 'declared'; readonly to: Table }
  | {
      readonly kind: 'foreign key';
      readonly to: Table;
      /** The attribute to which each of `columns` refers. */
      readonly targets: readonly string[];
      readonly spec: ForeignKeySpec;
    }
);

/** A row of a table, as `keyText` or `valuesText` names it. */
export interface Referent {
  readonly table: Table;
  readonly text: string;
}

export function rowOf(record: StoredRecord): Row {
  return (attribute) => record.read(pathOf(attribute));
}

export function keyText(key: string): string {
  return `k${key}`;
}

/** Names a row by the values of some columns, in any order. Returns undefined if one is null. */
export function valuesText(table: Table, columns: readonly string[], row: Row): string | undefined {
  if (columns.some((name) => row(name) === null || row(name) === noEqualValue)) return undefined;
  if (columns.includes('_key')) {
    const key = row('_key');
    return typeof key === 'string' ? keyText(key) : undefined;
  }
  const pairs = columns
    .toSorted()
    .map((name) => [name, keyIn(findColumn(table.columns, name), row(name))]);
  return `v${stringifyJson(pairs)}`;
}

/** Returns what is known of a row from its `_key` alone. The value of a primary key with one column also serves as the key. */
export function rowWithKey(table: Table, key: string): Row {
  const [name, ...more] = table.sql?.primaryKey?.columns ?? [];
  const values = new Map<string, Value>([['_key', key]]);
  if (name !== undefined && more.length === 0 && !/^~[\da-f-]{36}$/.test(key)) {
    try {
      const value = storedFromText(key, findColumn(table.columns, name)!);
      values.set(name, value).set('_key', keyOfPrimaryKey([value], shardKeyPosition(table)) ?? key);
    } catch (error) {
      if (!isThemisError(error)) throw error;
    }
  }
  return (attribute) => values.get(attribute) ?? null;
}

/** The references among the tables of a namespace. */
export class References {
  readonly tables: readonly Table[];
  /** Describes each declared reference that cannot be followed, by its table. */
  readonly problems: Map<Table, string> = new Map();
  readonly #byName = new Map<string, Table>();
  readonly #outgoing = new Map<number, Reference[]>();
  readonly #incoming = new Map<number, Reference[]>();
  readonly #edgeEnds: Reference[] = [];

  /** @param tables The present ones first. Earlier forms of a table have its oid. */
  constructor(tables: readonly Table[]) {
    this.tables = tables;
    for (const table of tables.toReversed()) this.#byName.set(table.name, table);
    for (const table of tables)
      for (const reference of table.sql?.partitioning === undefined
        ? this.#declaredBy(table)
        : []) {
        append(this.#outgoing, table.oid, reference);
        if (reference.kind === 'edge') this.#edgeEnds.push(reference);
        else append(this.#incoming, reference.to.oid, reference);
      }
  }

  /** Lists the references of all forms of a table. */
  from({ oid }: Table): readonly Reference[] {
    return this.#outgoing.get(oid) ?? [];
  }

  /** Lists the references that can lead to a table. */
  to({ oid }: Table): readonly Reference[] {
    return [...(this.#incoming.get(oid) ?? []), ...this.#edgeEnds];
  }

  /** Returns the row to which a row refers, if any. */
  referentOf(reference: Reference, row: Row): Referent | undefined {
    if (reference.kind === 'foreign key') {
      const { from, to, columns, targets } = reference;
      const text = valuesText(to, targets, (target) => {
        const name = columns[targets.indexOf(target)]!;
        const [own, other] = [findColumn(from.columns, name), findColumn(to.columns, target)];
        return row(name) === null ? null : equalValueIn(other, row(name), own);
      });
      return text === undefined ? undefined : { table: to, text };
    }
    const value = row(reference.columns[0]!);
    if (reference.kind === 'edge') {
      const id = typeof value === 'string' ? splitEntityId(value) : undefined;
      const table = id && this.#find(id.collection);
      return table && { table, text: keyText(id.key) };
    }
    if (typeof value !== 'string' && typeof value !== 'number' && typeof value !== 'bigint')
      return undefined;
    const { to } = reference;
    const id = splitEntityId(String(value));
    const named = id && this.#find(id.collection);
    const key = this.lineOf(to).some(({ oid }) => oid === named?.oid) ? id!.key : String(value);
    const target = rowWithKey(to, key);
    const primaryKey = to.sql?.primaryKey?.columns ?? [];
    const byValue = primaryKey.some((name) => hasSeveralForms(findColumn(to.columns, name)))
      ? valuesText(to, primaryKey, target)
      : undefined;
    return { table: to, text: byValue ?? keyText(target('_key') as string) };
  }

  /** The tables that hold the rows of a table: itself, or its partitions. */
  leavesOf(table: Table): Table[] {
    const partitions = table.sql?.partitioning?.partitions;
    return partitions === undefined
      ? [table]
      : partitions
          .flatMap(({ name }) => this.#byName.get(name) ?? [])
          .flatMap((each) => this.leavesOf(each));
  }

  /** A table, followed by those of which it is a partition. */
  lineOf(table: Table): Table[] {
    const line = [table];
    for (const { sql } of line) {
      const parent = this.#byName.get(sql?.partitionOf ?? '');
      if (parent?.sql?.partitioning !== undefined && !line.includes(parent)) line.push(parent);
    }
    return line;
  }

  #find(shown: string): Table | undefined {
    return findNamed(shown, (name) => this.#byName.get(name));
  }

  *#declaredBy(from: Table): Iterable<Reference> {
    const attributeOf = (name: string): string | undefined =>
      from.columns === undefined ? name : findColumn(from.columns, name)?.name;
    for (const spec of from.foreignKeys ?? []) {
      const { collection } = spec.references;
      const to = collection === from.name ? from : this.#byName.get(collection);
      if (to === undefined) continue;
      const pairs = [...columnPairsOf(spec)];
      if (spec.includesShardKey === true)
        pairs.push({ column: from.shardKey!, references: to.shardKey! });
      const columns = pairs.map(({ column }) => column);
      const targets = pairs.map(({ references }) => references);
      yield { kind: 'foreign key', from, to, columns, targets, spec };
    }
    const ends = ['_from', '_to'].flatMap((name) => attributeOf(name) ?? []);
    if (from.type === 'edge' || (from.columns !== undefined && ends.length === 2))
      for (const end of ends) yield { kind: 'edge', from, columns: [end] };
    for (const { attribute, target } of this.lineOf(from).flatMap(declaredReferencesOf)) {
      const [column, to] = [attributeOf(attribute), this.#find(target)];
      const note = (problem: string): void =>
        void this.problems.set(from, `the parameter refers_to of ${shownNameOf(from)} ${problem}`);
      if (column === undefined) note(`names the column ${attribute}, which does not exist`);
      else if (to === undefined) note(`names the table ${target}, which does not exist`);
      else if (encryptionOf(from, column) !== undefined)
        note(`names ${attribute}, which is encrypted`);
      else
        for (const leaf of this.leavesOf(to))
          yield { kind: 'declared', from, to: leaf, columns: [column] };
    }
  }
}

/** Looks up the rows that refer to a row by a foreign key or as edges. Both tables must be those of the transaction. */
export async function findReferring(
  transaction: Transaction,
  reference: Reference,
  table: Table,
  row: Row,
): Promise<Uuid[]> {
  const { from, columns } = reference;
  const find = (values: readonly Value[]): Promise<Uuid[]> =>
    findRows(
      transaction,
      from as CollectionInfo,
      columns,
      (name) => values[columns.indexOf(name)]!,
    );
  if (reference.kind === 'foreign key')
    return await find(
      reference.targets.map((target, i) =>
        row(target) === null
          ? null
          : equalValueIn(
              findColumn(from.columns, columns[i]!),
              row(target),
              findColumn(table.columns, target),
            ),
      ),
    );
  const found: Uuid[][] = [];
  for (const name of new Set([table.name, shownNameOf(table)]))
    found.push(await find([`${name}/${row('_key') as string}`]));
  return found.flat();
}

/** Looks up the rows that agree with a row in some columns, none of which may be null. */
export async function findRows(
  transaction: Transaction,
  table: CollectionInfo,
  columns: readonly string[],
  row: Row,
): Promise<Uuid[]> {
  const match = new Map(columns.map((name) => [name, row(name)]));
  if ([...match.values()].includes(null)) return [];
  return await findMatching(transaction, table, match, undefined);
}

function append(lists: Map<number, Reference[]>, oid: number, reference: Reference): void {
  if (!lists.has(oid)) lists.set(oid, []);
  lists.get(oid)!.push(reference);
}
