import {
  collectionNameOf,
  sqlNameIn,
  sqlNameOf,
  sqlSchemaOf,
  type CollectionInfo,
  type CollectionSpec,
  type ColumnSpec,
  type IndexSpec,
  type SqlDefinition,
} from '@themisdb/catalog';
import { columnIndexes, indexOfSql } from '@themisdb/storage';

export type Neighbour = Pick<CollectionInfo, 'name' | 'sql'> & {
  readonly indexes?: readonly Pick<IndexSpec, 'name'>[];
};

/**
 * The names of a table that is restored beside other tables. In SQL, the sequences and indexes of all tables share
 * one namespace. Those of the copy are therefore named after the copy, and get a number if the name is taken.
 */
export class RestoredNames {
  readonly #table: CollectionSpec;
  readonly #name: string;
  readonly #sqlName: string;
  readonly #schema: string;
  /** The new SQL names of the table's sequences and indexes, by their old ones. */
  readonly #parts = new Map<string, string>();

  /** @param others The collections beside which the table is restored. */
  constructor(
    {
      spec: table,
      indexes,
    }: { readonly spec: CollectionSpec; readonly indexes: readonly IndexSpec[] },
    name: string,
    others: readonly Neighbour[],
  ) {
    this.#table = table;
    this.#name = name;
    // A renamed copy stays in the schema of the original only if its name has that prefix.
    const from = sqlNameOf(table);
    const schema = sqlSchemaOf(table);
    const inSchema = name === table.name ? from : sqlNameIn(schema, name);
    const to = (this.#sqlName = inSchema ?? sqlNameIn('public', name) ?? name);
    this.#schema = inSchema === undefined ? 'public' : schema;
    const neighbours = others.filter((each) => sqlSchemaOf(each) === this.#schema);
    const taken = new Set([
      to,
      ...neighbours.flatMap((each) => [sqlNameOf(each), ...indexNamesOf(each)]),
    ]);
    const sequences = (table.columns ?? []).flatMap(({ sql }) => sql?.sequence ?? []);
    // Vector, spatial and TTL indexes have names in SQL too, although the table's definition does not list them.
    const implied = columnIndexes(table).map((index) => index.name);
    const isSqlTable = table.sql !== undefined && table.columns !== undefined;
    const unlisted = isSqlTable ? indexes.filter((index) => !implied.includes(index.name)) : [];
    for (const part of new Set([...sequences, ...indexNamesOf({ ...table, indexes: unlisted })])) {
      const stem = part.startsWith(`${from}_`) ? to + part.slice(from.length) : part;
      let free = stem;
      for (let n = 1; taken.has(free); n++) free = `${stem}${n}`;
      taken.add(free);
      this.#parts.set(part, free);
    }
  }

  /** Renames the declaration of the table, or of one of its sequences. */
  spec(spec: CollectionSpec): CollectionSpec {
    const { sql, columns } = spec;
    if (spec.name !== this.#table.name) {
      const renamed = this.#part(sqlNameOf(spec));
      const name = collectionNameOf(renamed, this.#schema);
      return { ...spec, name, sql: { ...sql, ...this.#placed(renamed, name) } };
    }
    const rename = <Part extends { readonly name: string }>(part: Part): Part => ({
      ...part,
      name: this.#part(part.name),
    });
    return {
      ...spec,
      name: this.#name,
      // A publication lists the original, and its subscribers have no table for a copy.
      ...(spec.access &&
        this.#name !== spec.name && { access: { ...spec.access, publications: undefined } }),
      columns: columns?.map((column) => this.#column(column)),
      sql: sql && {
        ...sql,
        ...this.#placed(this.#sqlName, this.#name),
        indexComments: sql.indexComments?.map(rename),
        constraintComments: sql.constraintComments?.map(rename),
        primaryKey: sql.primaryKey && rename(sql.primaryKey),
        indexes: sql.indexes?.map(rename),
        tuning: sql.tuning && {
          ...sql.tuning,
          ofIndexes: sql.tuning.ofIndexes?.map((each) => this.#unlisted(each, each.name)),
        },
      },
    };
  }

  /** Renames an index of the collection if SQL knows it by name. */
  index<Index extends IndexSpec>(index: Index): Index {
    const declared = this.#table.sql?.indexes?.find((each) => indexOfSql(each).name === index.name);
    if (declared === undefined)
      return index.name !== undefined && this.#parts.has(index.name)
        ? this.#unlisted(index, index.name)
        : index;
    return { ...index, name: indexOfSql({ ...declared, name: this.#part(declared.name) }).name };
  }

  /** Makes a partition refer to the copy of the table. */
  partition(spec: CollectionSpec): CollectionSpec {
    const { sql } = spec;
    return sql?.partitionOf === this.#table.name
      ? { ...spec, sql: { ...sql, partitionOf: this.#name } }
      : spec;
  }

  #unlisted<Part>(part: Part, name: string): Part {
    return { ...part, name: collectionNameOf(this.#part(name)) };
  }

  #column(column: ColumnSpec): ColumnSpec {
    const { sql } = column;
    return sql?.sequence === undefined
      ? column
      : { ...column, sql: { ...sql, sequence: this.#part(sql.sequence) } };
  }

  #placed(sqlName: string, name: string): Pick<SqlDefinition, 'name' | 'schema'> {
    const schema = this.#schema === 'public' ? undefined : this.#schema;
    return { name: sqlName === name ? undefined : sqlName, schema };
  }

  #part(name: string): string {
    return this.#parts.get(name) ?? name;
  }
}

function indexNamesOf({ sql, indexes = [] }: Neighbour): string[] {
  return [...(sql?.indexes ?? []), ...indexes].flatMap(({ name }) => name ?? []);
}
