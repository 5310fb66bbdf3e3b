/**
 * The parts of a collection's definition that only SQL can declare. An expression is stored twice: as SQL, for display
 * and for later schema changes, and as a row expression, which every writer evaluates without an SQL parser.
 */
export interface SqlDefinition {
  /** The name in SQL, if it differs from the name of the collection. */
  readonly name?: string | undefined;
  /** Undefined for the schema `public`. */
  readonly schema?: string | undefined;
  /** The values of these columns make the `_key` of a row. */
  readonly primaryKey?: { readonly name: string; readonly columns: readonly string[] } | undefined;
  readonly checks?: readonly SqlCheck[] | undefined;
  readonly indexes?: readonly SqlIndex[] | undefined;
  /** Set if the collection stands for a view. It then has no entities. */
  readonly view?: SqlView | undefined;
  /** Set if the collection stands for a sequence. Its only entity holds the last value that was handed out. */
  readonly sequence?: SqlSequence | undefined;
  /** Set if the collection stands for an enum type. It then has no entities. */
  readonly enum?: SqlEnum | undefined;
  /** Set if the collection stands for the schema itself. Its name in SQL is then empty, and it has no entities. */
  readonly isSchema?: boolean | undefined;
  /** For a temporary table: the action at the end of each transaction. */
  readonly onCommit?: 'drop' | 'delete rows' | undefined;
  readonly comment?: string | undefined;
  readonly indexComments?: readonly SqlComment[] | undefined;
  readonly constraintComments?: readonly SqlComment[] | undefined;
}

export interface SqlComment {
  readonly name: string;
  readonly text: string;
}

export interface SqlEnum {
  readonly oid: number;
  readonly schema: string;
  readonly name: string;
  readonly labels: readonly string[];
}

export interface SqlColumn {
  /** `pg_type.typname`. */
  readonly type: string;
  readonly typmod?: number | undefined;
  /** For an enum or an array of one: a copy of the type's definition, so that every writer can check values. */
  readonly enum?: SqlEnum | undefined;
  /** The SQL text of the default, or of the generation expression. */
  readonly expression?: string | undefined;
  /** Whether only an SQL session can compute the default, so that other writers must supply a value. */
  readonly needsSession?: true | undefined;
  readonly identity?: 'always' | 'by default' | undefined;
  /** The SQL name of the sequence that belongs to the column. It is in the schema of the table. */
  readonly sequence?: string | undefined;
  readonly comment?: string | undefined;
}

export interface SqlCheck {
  readonly name: string;
  readonly text: string;
  /** A row expression. A row is refused if it evaluates to false. */
  readonly expression: string;
}

/** An index as SQL declared it. Indexes with equal `fields` and uniqueness share one index of the collection. */
export interface SqlIndex {
  readonly name: string;
  readonly keys: readonly SqlIndexKey[];
  /** The SQL text of the condition of a partial index. */
  readonly predicate?: string | undefined;
  readonly isUnique: boolean;
  readonly isGlobal?: boolean | undefined;
  readonly nullsNotDistinct?: boolean | undefined;
  /** The kind of constraint that the index belongs to. */
  readonly constraint?: 'primary' | 'unique' | undefined;
  /** The fields and the uniqueness of the collection's index that implements this one. */
  readonly fields: readonly string[];
  readonly isEnforcing: boolean;
}

export interface SqlIndexKey {
  /** Undefined if the key is an expression. */
  readonly column?: string | undefined;
  readonly text: string;
  readonly isDescending?: boolean | undefined;
  readonly nullsFirst?: boolean | undefined;
}

export interface SqlView {
  readonly text: string;
  /** The names that the query gave its columns when the view was created, which fixes the meaning of `*`. */
  readonly outputs: readonly string[];
  /** The collections that the query names. */
  readonly sources: readonly string[];
}

/** The numbers are in decimal notation, because they can have 64 bits. */
export interface SqlSequence {
  readonly type: string;
  readonly start: string;
  readonly increment: string;
  readonly min: string;
  readonly max: string;
  readonly cycles: boolean;
}
