import { suggest } from '@themisdb/base';
import { sqlError, types, unsupported, type pg, type SqlType } from '@themisdb/sql';
import type { CollectionInfo } from '@themisdb/catalog';
import { collationOfField, element, typed, type Typed } from './expressions/typed.ts';
import type { SourcedColumn, SourcedTable, Resolutions } from './resolutions.ts';

export interface Column extends SourcedColumn {
  /** Returns the value. A column of a subquery or an outer join is computed only if this is called. */
  get(): Typed;
  /** Whether `*` leaves the column out. */
  readonly isHidden?: boolean | undefined;
}

/** An item of FROM, under the name that qualifies its columns. */
export interface Table extends SourcedTable {
  /** Set for a relation without an alias. */
  readonly schema?: string | undefined;
  readonly columns: readonly Column[];
  /** Set if the rows are documents. Returns the same column for the same name. */
  readonly attribute?: ((name: string) => Column) | undefined;
  /** Set for a table or collection whose rows are entities, and not for a view. */
  readonly collection?: CollectionInfo | undefined;
  /** Set for a view, which gives the whole row its type. */
  readonly view?: CollectionInfo | undefined;
  /** Set for a function that returns a composite type, which the whole row then has. */
  readonly rowType?: SqlType | undefined;
  /** Whether the name is made up, as for a subquery without an alias. A stored text must not use it. */
  readonly isUnnamed?: boolean | undefined;
  /** The positions of the columns that determine all others. */
  readonly primaryKey?: readonly number[] | undefined;
  /** For a function that returns scalars: whether the table's name stands for its only column. */
  readonly isScalar?: boolean | undefined;
  /** On the nullable side of an outer join: returns a value that is null if the row has no match. */
  readonly match?: (() => Typed) | undefined;
}

/** The names that part of a FROM clause makes visible. `columns` can be named without a table. */
export interface Names {
  readonly tables: readonly Table[];
  readonly columns: readonly Column[];
}

/** The state of an aggregating query once its groups are formed. */
export interface Grouped {
  /** The value of a column in a group. @throws 42803 */
  column(column: Column, table: Table | undefined, location: number | undefined): Typed;
  /** The value of an expression that GROUP BY lists. */
  expression(node: pg.Node): Typed | undefined;
  aggregate(call: pg.FuncCall): Typed;
  /** The value of GROUPING(), or undefined unless GROUP BY lists all the operands. */
  grouping(operands: readonly pg.Node[]): Typed | undefined;
}

export interface FoundColumn {
  readonly column: Column;
  readonly table: Table | undefined;
  readonly scope: Scope;
}

/** The parameters and variables of the function that contains a query. */
export interface Variables {
  /** Resolves a variable, or a field of one. */
  find(parts: readonly string[], location?: number): Typed | undefined;
  /** The meaning of a name that is both a variable and a column. */
  readonly conflict: 'error' | 'use_variable' | 'use_column';
}

/** The names of one query level. `Cte` is the binder's record of a WITH query. */
export class Scope<Cte = unknown> {
  readonly parent: Scope<Cte> | undefined;
  names: Names;
  readonly ctes: Map<string, Cte> = new Map();
  grouped: Grouped | undefined;
  variables: Variables | undefined;
  resolutions: Resolutions | undefined;
  /** The columns that the names of the statement have meant so far. All levels share the list. */
  readonly #references: Pick<FoundColumn, 'column' | 'scope'>[];

  constructor(parent?: Scope<Cte>, names: Names = { tables: [], columns: [] }) {
    this.parent = parent;
    this.names = names;
    this.resolutions = parent?.resolutions;
    this.variables = parent?.variables;
    this.#references = parent === undefined ? [] : parent.#references;
  }

  /** Binds a subquery of this level, and adds the columns of the outer rows that it names, even if it does not need them. */
  withOuterColumns<Query>(bind: () => Query): Query & { readonly outerColumns: readonly Column[] } {
    const start = this.#references.length;
    const query = bind();
    const outer = this.#references
      .slice(start)
      .filter(({ scope }) => scope.grouped === undefined && this.#isWithin(scope));
    return { ...query, outerColumns: outer.map(({ column }) => column) };
  }

  #isWithin(scope: Scope): boolean {
    return scope === this || (this.parent !== undefined && this.parent.#isWithin(scope));
  }

  noteReferences(columns: readonly Column[], scope: Scope): void {
    for (const column of columns)
      if (column.isHidden !== true) this.#references.push({ column, scope });
  }

  findCte(name: string): Cte | undefined {
    return this.ctes.get(name) ?? this.parent?.findCte(name);
  }

  findTable(
    name: string,
    schema?: string,
  ): { readonly table: Table; readonly scope: Scope } | undefined {
    const table = this.names.tables.find((each) => each.name === name);
    const found = table && { table, scope: this };
    if (table !== undefined && (schema === undefined || schema === table.schema)) return found;
    return this.parent?.findTable(name, schema) ?? found;
  }

  /** @throws 42P01 */
  mustTable(
    name: string,
    location: number | undefined,
    schema?: string,
  ): { readonly table: Table; readonly scope: Scope } {
    const found = this.findTable(name, schema);
    if (found !== undefined) return found;
    const row = this.variables?.find([name], location);
    const columns = row?.type.fields?.map((field, i) => ({
      name: field.name,
      get: () => fieldsOf(row)[i]!,
    }));
    this.resolutions?.note(location, { isVariable: true });
    if (columns !== undefined) return { table: { name, columns }, scope: new Scope() };
    throw sqlError('42P01', `missing FROM-clause entry for table "${name}"`, { location });
  }

  /** Whether a name may mean a row of this level or an outer one, even in a subquery. Unlike `findColumn`, this notes nothing. */
  mayResolve(parts: readonly string[]): boolean {
    const { tables, columns } = this.names;
    return (
      tables.some(
        ({ name, attribute }) => parts.includes(name) || (parts.length === 1 && attribute),
      ) ||
      columns.some(({ name }) => name === parts[0]) ||
      this.parent?.mayResolve(parts) === true
    );
  }

  /** Resolves `column`, `table.column` or `schema.table.column`. @throws 42702 if it is ambiguous, and 42P01. */
  findColumn(parts: readonly string[], location: number | undefined): FoundColumn | undefined {
    if (this.findVariable(parts, location) !== undefined) return undefined;
    const found = this.#declared(parts, location) ?? this.#attribute(parts, location);
    if (found !== undefined) this.#references.push(found);
    if (found !== undefined && this.resolutions !== undefined) {
      const isShadowed =
        found.table !== undefined && this.findTable(found.table.name)?.table !== found.table;
      this.resolutions.note(location, { column: { ...asWritten(found), isShadowed } });
    }
    return found;
  }

  /** Resolves `*` or `table.*`. @throws 42601, 42P01 */
  star(parts: readonly string[], location: number | undefined): FoundColumn[] {
    const named =
      parts.length > 1 ? this.mustTable(parts.at(-2)!, location, parts.at(-3)) : undefined;
    const { tables, columns } = this.names;
    if (named === undefined && tables.length + columns.length === 0)
      throw sqlError('42601', 'SELECT * with no tables specified is not valid', { location });
    const owners = new Map(
      tables
        .toReversed()
        .flatMap((table) => table.columns.map((column) => [column, table] as const)),
    );
    const star = (named?.table.columns ?? columns)
      .filter(({ isHidden }) => isHidden !== true)
      .map((column) => ({
        column,
        table: named?.table ?? owners.get(column),
        scope: named?.scope ?? this,
      }));
    this.noteReferences(named?.table.columns ?? columns, named?.scope ?? this);
    this.resolutions?.note(location, { star: star.map(asWritten), table: named?.table });
    return star;
  }

  /** Resolves a name that means a variable, and not a column. @throws 42702 */
  findVariable(parts: readonly string[], location: number | undefined): Typed | undefined {
    const { variables } = this;
    const value = variables?.find(parts, location);
    if (value === undefined || variables!.conflict === 'use_variable') return value;
    const isColumn =
      (parts.length === 1 || this.findTable(parts.at(-2)!) !== undefined) &&
      this.#declared(parts, location) !== undefined;
    if (!isColumn) return value;
    if (variables!.conflict === 'use_column') return undefined;
    throw sqlError('42702', `column reference "${parts.join('.')}" is ambiguous`, {
      location,
      detail: 'It could refer to either a PL/pgSQL variable or a table column.',
    });
  }

  #declared(parts: readonly string[], location: number | undefined): FoundColumn | undefined {
    const [name, qualifier, schema] = parts.toReversed();
    const { table, scope = this } =
      qualifier === undefined ? {} : this.mustTable(qualifier, location, schema);
    const named = (table ?? this.names).columns.filter((each) => each.name === name);
    // A declared column such as `_id` takes precedence over the system columns of other tables.
    const visible = named.filter(({ isHidden }) => isHidden !== true);
    const matches = visible.length > 0 ? visible : named;
    if (matches.length > 1)
      throw sqlError('42702', `column reference "${name}" is ambiguous`, { location });
    const [column] = matches;
    if (column?.isHidden === true && table === undefined && this.#isDeclaredOutside(name!))
      throw sqlError('42702', `column reference "${name}" is ambiguous`, {
        location,
        hint: 'It is a system column here, and a column of the outer query. Name its table.',
      });
    if (column !== undefined)
      return {
        column,
        scope,
        table: table ?? this.names.tables.find(({ columns }) => columns.includes(column)),
      };
    if (table !== undefined || this.parent === undefined) return undefined;
    const outer = this.parent.#declared(parts, location);
    // In `id IN (SELECT id FROM documents)`, the outer column would make the condition always true.
    const open = outer && this.names.tables.find(({ attribute }) => attribute);
    if (open !== undefined) throw ambiguousAttribute(name!, open, location);
    return outer;
  }

  #isDeclaredOutside(name: string): boolean {
    for (let scope = this.parent; scope !== undefined; scope = scope.parent)
      if (scope.names.columns.some((each) => each.name === name && each.isHidden !== true))
        return true;
    return false;
  }

  #attribute(parts: readonly string[], location: number | undefined): FoundColumn | undefined {
    const [name, qualifier, schema] = parts.toReversed() as [string, string?, string?];
    if (name === '*' || (qualifier === undefined && this.findTable(name) !== undefined))
      return undefined;
    const named = qualifier === undefined ? undefined : this.mustTable(qualifier, location, schema);
    const table = tableWithAttribute(named ? [named.table] : this.names.tables, name, location);
    if (table !== undefined)
      return { column: table.attribute!(name), table, scope: named?.scope ?? this };
    return named === undefined && this.parent !== undefined
      ? this.parent.#attribute(parts, location)
      : undefined;
  }

  unknownColumn(parts: readonly string[], location: number | undefined): Error {
    const [name, qualifier] = parts.toReversed();
    if (/^([cx]min|[cx]max|tableoid)$/.test(name!))
      return unsupported(
        `the system column ${name}`,
        'The column _key identifies a row, and _rev its version.',
        location,
      );
    if (qualifier !== undefined && this.findTable(qualifier) === undefined)
      return sqlError('42703', `record "${qualifier}" has no field "${name}"`, { location });
    const near = suggest(
      name!,
      this.names.columns.map((column) => column.name),
    );
    const shown = qualifier === undefined ? `"${name}"` : `${qualifier}.${name}`;
    const table = this.names.tables.find(({ columns }) =>
      columns.some((each) => each.name === near),
    );
    const hint = table && `Perhaps you meant to reference the column "${table.name}.${near}".`;
    return sqlError('42703', `column ${shown} does not exist`, { location, hint });
  }
}

function asWritten(found: FoundColumn): FoundColumn {
  return found.table?.isUnnamed === true ? { ...found, table: undefined } : found;
}

/** The value of a column, which differs once its query level is grouped. */
export function valueOf(
  { column, table, scope }: FoundColumn,
  location: number | undefined,
): Typed {
  return { ...(scope.grouped?.column(column, table, location) ?? column.get()), location };
}

/** Finds the only table whose rows are documents. @throws 42702 */
export function tableWithAttribute(
  tables: readonly Table[],
  name: string,
  location?: number,
): Table | undefined {
  const [table, other] = tables.filter(({ attribute }) => attribute);
  if (other !== undefined) throw ambiguousAttribute(name, table!, location);
  return table;
}

function ambiguousAttribute(name: string, table: Table, location: number | undefined): Error {
  return sqlError('42702', `column reference "${name}" is ambiguous`, {
    location,
    hint: `The documents of "${table.name}" can have any attribute. Name the table, as in ${table.name}.${name}.`,
  });
}

export function fieldsOf(row: Typed): Typed[] {
  return row.type.fields!.map(({ type, typmod = -1, domain }, i) =>
    typed(element(row.expression, i), type, [row], {
      typmod,
      declared: domain,
      collation: collationOfField(row, i),
    }),
  );
}

/** Makes the variables with these paths, of which longer ones come first. */
export function variablesAt(
  entries: readonly { readonly path: readonly string[]; get(): Typed }[],
  conflict: Variables['conflict'],
): Variables {
  return {
    conflict,
    find(parts, location) {
      const found = entries.find(({ path }) => path.every((name, i) => name === parts[i]));
      if (found === undefined) return undefined;
      let value: Typed | undefined = found.get();
      for (const name of parts.slice(found.path.length)) {
        if (value?.type === types.record)
          throw sqlError('55000', `record "${found.path.at(-1)}" is not assigned yet`, {
            location,
          });
        const position: number =
          value?.type.fields?.findIndex((field) => field.name === name) ?? -1;
        value = position < 0 ? undefined : fieldsOf(value!)[position];
      }
      return value && { ...value, location };
    },
  };
}
