// All kinds of objects are entries of the same catalog. Code that treats them differently asks for a trait, or has a
// `Record` or a `switch` over `ObjectKind`, so that a new kind does not compile until it is handled.

import type { CollectionInfo } from './catalog.ts';
import type { SqlDefinition } from './sql-definition.ts';

export type ObjectKind = 'table' | NonNullable<SqlDefinition['kind']>;

type Entry = Pick<CollectionInfo, 'sql'>;

export interface KindTraits {
  /** The word for the kind in statements and messages. */
  readonly word: Exclude<ObjectKind, 'enum' | 'composite' | 'domain'> | 'type';
  /** The system table that describes such an object, and under which its comment is listed. */
  readonly systemTable: 'pg_class' | 'pg_type' | 'pg_proc' | 'pg_collation' | 'pg_namespace';
  /** `pg_class.relkind`, or `d` for a domain, whose column and checks are described like those of a relation. */
  readonly relkind?: 'r' | 'v' | 'm' | 'S' | 'c' | 'd';
  /** Whether it has rows that users can query, and whether these are stored or computed by each query. */
  readonly rows?: 'stored' | 'computed';
}

const objectKinds: Readonly<Record<ObjectKind, KindTraits>> = {
  table: { word: 'table', systemTable: 'pg_class', relkind: 'r', rows: 'stored' },
  view: { word: 'view', systemTable: 'pg_class', relkind: 'v', rows: 'computed' },
  'materialized view': {
    word: 'materialized view',
    systemTable: 'pg_class',
    relkind: 'm',
    rows: 'stored',
  },
  sequence: { word: 'sequence', systemTable: 'pg_class', relkind: 'S' },
  enum: { word: 'type', systemTable: 'pg_type' },
  composite: { word: 'type', systemTable: 'pg_type', relkind: 'c' },
  domain: { word: 'type', systemTable: 'pg_type', relkind: 'd' },
  function: { word: 'function', systemTable: 'pg_proc' },
  collation: { word: 'collation', systemTable: 'pg_collation' },
  schema: { word: 'schema', systemTable: 'pg_namespace' },
};

export function objectKindOf({ sql }: Entry): ObjectKind {
  return sql?.kind ?? 'table';
}

export function traitsOf(entry: Entry): KindTraits {
  return objectKinds[objectKindOf(entry)];
}

/** Returns the kind as SQL names it, which has one word for all types. */
export function sqlKindOf(entry: Entry): KindTraits['word'] {
  return traitsOf(entry).word;
}

/** Whether an entry is a table or a materialized view. A partitioned table stores its rows in its partitions. */
export function storesRows(entry: Entry): boolean {
  return traitsOf(entry).rows === 'stored';
}

export function isTableOrView(entry: Entry): boolean {
  return traitsOf(entry).rows !== undefined;
}

/** Whether an entry is a type that its columns describe. */
export function isCompositeOrDomain({ sql }: Entry): boolean {
  return sql?.kind === 'composite' || sql?.kind === 'domain';
}
