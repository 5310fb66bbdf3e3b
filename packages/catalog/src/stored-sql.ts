// The form in which the catalog keeps the SQL of a definition. See docs/internals/definitions.md.

/**
 * A statement or an expression, in which ids have taken the place of all names that a schema change can affect. A text
 * without such names is a plain string. `storeSql` in the package `planner` makes it, and `printStored` reverses that.
 */
export type StoredSql = string | BoundSql;

export interface BoundSql {
  readonly parts: readonly (string | Binding)[];
  readonly ranges?: readonly StoredRange[] | undefined;
  /** The names of all items of FROM, which a renamed table must not take. */
  readonly aliases?: readonly string[] | undefined;
  /** The names that cannot be qualified, such as those in USING. A new or renamed column must not take one. */
  readonly reserved?: readonly string[] | undefined;
}

/** The number of a declared column, or else the name of an attribute. */
export type ColumnId = number | string;

/** `oid` is that of an entry of the catalog, `range` is a position in `ranges`, and `name` is the name as it was written. */
export type Binding =
  | {
      readonly kind: 'relation' | 'type' | 'routine' | 'collation';
      readonly oid: number;
      readonly name: string;
    }
  /**
   * A value within a literal of a type such as `regclass`, or the name in ON CONFLICT ON CONSTRAINT. For a part of an entry, the
   * oid lies `offset` after that of the entry.
   */
  | {
      readonly kind: 'object literal' | 'constraint';
      readonly oid: number;
      readonly name: string;
      readonly offset: number;
    }
  /** A string that names a table, such as the first argument of `traverse()`. */
  | { readonly kind: 'relation literal'; readonly oid: number; readonly name: string }
  /** A literal of an enum type. Like the values in tables, it holds the labels. */
  | {
      readonly kind: 'enum literal';
      readonly oid: number;
      readonly text: string;
      readonly isArray: boolean;
    }
  /** The clause that gives a range its alias, and a use of that alias. */
  | { readonly kind: 'alias' | 'qualifier'; readonly range: number }
  | {
      readonly kind: 'column';
      readonly range: number;
      readonly id: ColumnId;
      readonly name: string;
    }
  /** The end of a row constructor, which gets a NULL for each attribute that its type has gained. */
  | { readonly kind: 'row end'; readonly range: number }
  /** A column of the table whose definition this is. LIKE and partitions copy such expressions, and match columns by name. */
  | { readonly kind: 'own column'; readonly name: string }
  /** The name of that table, in a reference to its whole row. */
  | { readonly kind: 'own table'; readonly name: string }
  /** The end of a result column without AS, which keeps its name if the object behind that name is renamed. */
  | { readonly kind: 'label'; readonly name: string };

/** One use of the columns of a table, a view or a composite type. PostgreSQL calls it a range table entry. */
export interface StoredRange {
  readonly oid: number;
  /** An item of FROM, the target of a write, the table of a policy, or the type of a value. */
  readonly role: 'from' | 'target' | 'policy' | 'value';
  readonly name: string;
  readonly alias?: string | undefined;
  readonly uses: readonly ColumnId[];
  /** The columns that go by one of the reserved names. */
  readonly columnAliases?: readonly (readonly [ColumnId, string])[] | undefined;
  /** Whether a list of columns followed the alias. */
  readonly hasList?: boolean | undefined;
  /** The name of the column of WITH ORDINALITY. */
  readonly ordinality?: string | undefined;
  /** Whether GROUP BY relies on the primary key. */
  readonly usesKey?: boolean | undefined;
  /** Set if SQL has no spelling that survives a change of the columns' `positions`, or of their `names` too. */
  readonly needs?: 'positions' | 'names' | undefined;
}

export function bindingsOf(stored: StoredSql | undefined): Binding[] {
  return typeof stored === 'object' ? stored.parts.filter((part) => typeof part !== 'string') : [];
}

export function rangesOf(stored: StoredSql): readonly StoredRange[] {
  return typeof stored === 'string' ? [] : (stored.ranges ?? []);
}

export function mapBindings(stored: StoredSql, change: (binding: Binding) => Binding): StoredSql {
  if (typeof stored === 'string') return stored;
  return {
    ...stored,
    parts: stored.parts.map((part) => (typeof part === 'string' ? part : change(part))),
  };
}

/** The oids of the objects that a text uses. */
export function oidsIn(stored: StoredSql): number[] {
  return [...bindingsOf(stored), ...rangesOf(stored)].flatMap((each) =>
    'oid' in each ? each.oid : [],
  );
}

/** The columns of its own table that an expression reads, in the order of their first use. */
export function ownColumnsIn(stored: StoredSql | undefined): string[] {
  return [
    ...new Set(bindingsOf(stored).flatMap((each) => (each.kind === 'own column' ? each.name : []))),
  ];
}

/** Identifies a text regardless of the names under which it was written. */
export function keyOfStored(stored: StoredSql | undefined): string {
  if (typeof stored !== 'object') return stored ?? '';
  return JSON.stringify(
    stored.parts.map((part) =>
      typeof part !== 'string' && 'oid' in part ? { ...part, name: undefined } : part,
    ),
  );
}

export function ownColumn(name: string): StoredSql {
  return { parts: [{ kind: 'own column', name }] };
}

/** For messages: the text with the names under which it was written, but without schemas and aliases. */
export function writtenText(stored: StoredSql): string {
  if (typeof stored === 'string') return stored;
  return stored.parts
    .map((part) => {
      if (typeof part === 'string') return part;
      if (part.kind === 'enum literal') return `'${part.text}'`;
      return 'name' in part && part.kind !== 'label' ? part.name : '';
    })
    .join('');
}

export function withOwnTable(stored: StoredSql, name: string): StoredSql {
  if (bindingsOf(stored).every(({ kind }) => kind !== 'own table')) return stored;
  return mapBindings(stored, (each) => (each.kind === 'own table' ? { ...each, name } : each));
}
