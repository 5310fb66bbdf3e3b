import { domainOf, mustNotBeMaterialized } from '@themisdb/models';
import { sqlNameOf, type CollectionInfo, type StoredSql } from '@themisdb/catalog';
import {
  qualifiedName,
  quoteLiteral,
  sqlError,
  unsupported,
  types,
  untyped,
  type pg,
} from '@themisdb/sql';
import { immutableCall } from '@themisdb/expression';
import { scanAll } from '../../plan/build.ts';
import type { Expression } from '../../plan/expression.ts';
import type { ModifyOptions, PlanNode } from '../../plan/node.ts';
import { relationOf } from '../queries/bind-from.ts';
import { bindTargets } from '../queries/bind-select.ts';
import { bindWith } from '../queries/bind-with.ts';
import { identityFunction } from '../expressions/bind-call.ts';
import { asDocument, converted, tryCoerce, tryFit } from '../expressions/coerce.ts';
import {
  hasAttributes,
  mustRelation,
  tableColumns,
  tableOver,
  type TableColumn,
} from '../collection-table.ts';
import {
  bind,
  type BindContext,
  type BoundWrite,
  type Relation,
  type Scope,
  type Site,
} from '../context.ts';
import { withRecordedReads } from '../column-reads.ts';
import { leavesOf, withPartitionColumns } from '../partitions.ts';
import { Scope as NameScope, type Names, type Table } from '../scope.ts';
import {
  aqlCall,
  constant,
  form,
  member,
  objectOf,
  type Typed,
  variable,
} from '../expressions/typed.ts';
import { defaultOfColumn, expandedExpression } from '../user-types.ts';
import { privilegesOfWrite } from './write-privileges.ts';

export type Assignments = Map<TableColumn, Typed>;

const writeOptions: ModifyOptions = {
  ignoreErrors: false,
  keepNull: true,
  mergeObjects: false,
  ignoreRevs: true,
  overwriteMode: 'conflict',
  versionAttribute: undefined,
  commitEvery: undefined,
  isStatement: true,
};

/** The table that a statement writes. */
export class Target {
  readonly collection: CollectionInfo;
  readonly columns: readonly TableColumn[];
  readonly scope: Scope;
  readonly context: BindContext;
  /** The collection as the nodes that write it name it. */
  readonly written: CollectionInfo;
  /** Set for a partitioned table. */
  readonly partitions: readonly CollectionInfo[] | undefined;
  readonly range: pg.RangeVar;
  /** The columns that the statement inserts and updates, apart from defaults. Binding collects them. */
  readonly assigned: Record<'a' | 'w', Set<string>> = { a: new Set(), w: new Set() };
  readonly #name: string;
  readonly #verb: string;
  readonly #hasReturning: boolean;
  readonly #attributes = new Map<string, TableColumn>();

  constructor(statement: pg.DeleteStmt, verb: string, outer: Scope, context: BindContext) {
    const { relation } = statement;
    const { relname, schemaname, alias, location } = relation!;
    if (context.schema.systemTable(schemaname ?? 'pg_catalog', relname!) !== undefined)
      throw sqlError('42501', `permission denied for table ${relname}`);
    this.collection = mustRelation(relation!, context.schema);
    const kind = this.collection.sql?.kind;
    if (kind === 'sequence') throw sqlError('42809', `cannot change sequence "${relname}"`);
    mustNotBeMaterialized(this.collection);
    if (kind === 'view')
      throw unsupported(`${verb} on a view`, 'Write to the underlying table.', location);
    const written =
      context.schema.catalog.reader === undefined || verb === 'MERGE'
        ? this.collection
        : context.using(this.collection, privilegesOfWrite(statement, verb), verb !== 'INSERT');
    const read = context.attributesRead(this.collection);
    const attributes = { ...this.assigned, ...(read && { r: read }) };
    this.written =
      context.schema.catalog.reader === undefined
        ? written
        : {
            ...written,
            use: { collection: this.collection, ...written.use, attributes },
          };
    this.partitions = this.collection.sql?.partitioning && leavesOf(this.written, context);
    this.range = relation!;
    this.columns = tableColumns(this.collection);
    this.context = context;
    this.scope = new NameScope(outer);
    this.#name = alias?.aliasname ?? relname!;
    this.#verb = verb;
    this.#hasReturning = statement.returningClause !== undefined;
    context.writes.add(this.collection);
    if (context.schema.resolutions !== undefined) this.table('');
    bindWith(statement, this.scope, context);
  }

  /** Whether policies hide rows from the statement. A statement that is bound for its resolutions does not run. */
  get isFiltered(): boolean {
    const { catalog, resolutions } = this.context.schema;
    return resolutions === undefined && catalog.reader?.isFiltered(this.collection) === true;
  }

  get options(): ModifyOptions {
    return { ...writeOptions, partitions: this.partitions, hasReturning: this.#hasReturning };
  }

  table(row: string, name: string = this.#name): Table {
    return withRecordedReads(this.unreadTable(row, name), this.context);
  }

  /** The table for expressions that are only compared with those of its indexes, and never evaluated. */
  unreadTable(row: string, name: string = this.#name): Table {
    const table = tableOver(this.collection, variable(row), name, this.context.schema);
    this.context.schema.resolutions?.noteRange(
      this.range.location,
      this.collection,
      table,
      'target',
    );
    return this.partitions === undefined
      ? table
      : withPartitionColumns(table, variable(row), this.partitions, this.context);
  }

  /** Records that an INSERT without a list of columns writes these. */
  noteWritten(columns: readonly TableColumn[]): void {
    const range = this.context.schema.resolutions?.at(this.range.location).range;
    if (range !== undefined)
      for (const column of columns) range.uses.add(this.columns.indexOf(column));
  }

  keyOf(row: string): Expression {
    return member(variable(row), this.partitions === undefined ? '_key' : '_id');
  }

  /** Returns the loop over the table's rows, and its variable. */
  scan(
    privileges: string = 'r',
    table: CollectionInfo = this.written,
  ): readonly [Relation, string] {
    const row = this.context.variable(this.#name);
    this.context.reads.add(this.collection);
    return [
      relationOf(
        [
          scanAll(
            this.context.id(),
            row,
            table.use ? { ...table, use: { ...table.use, privileges } } : table,
          ),
        ],
        this.table(row),
        undefined,
      ),
      row,
    ];
  }

  site(clause: string, nodes: PlanNode[], names?: Names): Site {
    return { context: this.context, scope: new NameScope(this.scope, names), nodes, clause };
  }

  reference({ name }: TableColumn): pg.Node {
    return { ColumnRef: { fields: [this.#name, name].map((sval) => ({ String: { sval } })) } };
  }

  mustColumn({ name, location }: pg.ResTarget): TableColumn {
    const column = this.columns.find((each) => each.name === name) ?? this.#attribute(name!);
    if (column === undefined)
      throw sqlError(
        '42703',
        `column "${name}" of relation "${sqlNameOf(this.collection)}" does not exist`,
        { location },
      );

    if (column.isReadOnly === true)
      throw sqlError('428C9', `column "${name}" cannot be written`, { location });
    return column;
  }

  #attribute(name: string): TableColumn | undefined {
    if (hasAttributes(this.collection) && name !== '_id' && !this.#attributes.has(name))
      this.#attributes.set(name, {
        name,
        attribute: name,
        type: untyped,
        typmod: -1,
        isNotNull: false,
      });
    return this.#attributes.get(name);
  }

  /**
   * Converts a value for a column. As in PostgreSQL, MERGE rejects a constant that exceeds the column's length or
   * precision even if no row gets it. Other statements wait for a row: the statement cache can turn their literals into
   * parameters, which must not change their outcome.
   */
  assign(column: TableColumn, value: Typed): Typed {
    const { context } = this;
    const { type, typmod } = column;
    context.writesTextToAttribute ||= type === untyped && value.type === types.text;
    const result = assigned(column, value, context);
    const isUnfolded = value.constant !== undefined && result.constant === undefined;
    if (this.#verb === 'MERGE' && isUnfolded && context.schema.resolutions === undefined) {
      const given = tryCoerce(value, type, 'assignment', context)?.constant ?? null;
      // This raises the error that folding has postponed.
      if (given !== null && typmod >= 0) type.applyModifier?.(given, typmod, false);
    }
    return result;
  }

  /** Returns the default of a column, or undefined if the collection's own rules supply the value. */
  defaultOf(column: TableColumn, site: Site): Typed | undefined {
    const { generated, defaultExpression, default: preset } = column.spec ?? {};
    if (generated !== undefined) return undefined;
    const text = defaultText(this.collection, column);
    if (text !== undefined) {
      const { context } = this;
      return assigned(
        column,
        bind(expandedExpression(text, context), {
          ...site,
          scope: new NameScope(),
          clause: 'DEFAULT',
        }),
        context,
      );
    }
    if (defaultExpression !== undefined || column.spec === undefined) return undefined;
    const loaded = converted(
      column.storage?.loadRoutine,
      constant(preset ?? null, column.type),
      column.type,
      this.context,
    );
    return { ...loaded, typmod: column.typmod };
  }

  /** Builds the document that an INSERT writes, or the patch of an UPDATE. `old` is the row that is updated. */
  documentOf(values: Assignments, old?: string): Expression {
    const objectWith = (isWanted: (column: TableColumn) => boolean): Expression =>
      objectOf(
        [...values]
          .filter(([column]) => column.rest === undefined && isWanted(column))
          .map(([{ attribute, storage }, { expression }]) => [
            attribute,
            storage?.storeRoutine === undefined
              ? expression
              : immutableCall(storage.storeRoutine, [expression]),
          ]),
      );
    // A new document lacks the attributes that are NULL. A dump has the properties in `doc` too, where they are exact.
    const isOptional = ({ isProperty, type }: TableColumn): boolean =>
      old === undefined && (isProperty === true || type === untyped);
    const rest = [...values].find(([column]) => column.rest !== undefined)?.[1];
    const own = objectWith((column) => !isOptional(column));
    const hasOptional = [...values.keys()].some(isOptional);
    if (rest === undefined && !hasOptional) return own;
    const ends = old !== undefined && this.collection.type === 'edge' ? ['_from', '_to'] : [];
    const kept = objectOf(ends.map((name) => [name, member(variable(old!), name)]));
    const restForm = this.collection.model === 'timeseries' ? 'written tags' : 'attributes';
    return aqlCall(
      'MERGE',
      hasOptional ? form('without nulls', [objectWith(isOptional)]) : kept,
      ...(rest ? [form(restForm, [asDocument(rest, this.context).expression])] : []),
      own,
    );
  }

  returning(
    clause: pg.ReturningClause | undefined,
    row: string,
    nodes: PlanNode[],
    others?: Names,
  ): BoundWrite {
    if (clause === undefined) return { nodes, outputs: undefined };
    const table = this.table(row);
    const names = {
      tables: [table, ...(others?.tables ?? [])],
      columns: [...table.columns, ...(others?.columns ?? [])],
    };
    return { nodes, outputs: bindTargets(clause.exprs, this.site('RETURNING', nodes, names)) };
  }

  write(
    operation: 'insert' | 'update' | 'replace' | 'remove',
    key: Expression | undefined,
    document: Expression | undefined,
  ): Extract<PlanNode, { type: 'modify' }> {
    const { context, written: collection } = this;
    const rows = {
      old: context.variable('old'),
      new: context.variable('new'),
      oldUsed: true,
      newUsed: true,
    };
    return {
      type: 'modify',
      id: context.id(),
      operation,
      collection,
      key,
      document,
      options: this.options,
      ...rows,
    };
  }
}

/** The text of a column's default, if it was declared in SQL. */
export function defaultText(
  collection: CollectionInfo,
  { spec }: TableColumn,
): StoredSql | undefined {
  if (spec?.sql === undefined || spec.generated !== undefined) return undefined;
  const { identity, sequence } = spec.sql;
  return identity === undefined
    ? defaultOfColumn(spec)
    : `"${identityFunction}"(${sequenceText(sequence!, collection.sql?.schema)})`;
}

/** The text of a default that draws from a sequence. */
export function nextvalText(sequence: string, schema: string = 'public'): string {
  return `nextval(${sequenceText(sequence, schema)})`;
}

function sequenceText(sequence: string, schema: string = 'public'): string {
  return `${quoteLiteral(qualifiedName(sequence, schema))}::regclass`;
}

/** Converts a value for a column, as an assignment does. @throws 42804 */
export function assigned(
  column: TableColumn,
  value: Typed,
  context: BindContext,
  what: string = 'expression',
): Typed {
  const { type, typmod, domain = domainOf(column.spec) } = column;
  const result = tryFit(value, { type, typmod, domain }, 'assignment', context);
  if (result !== undefined) return result;
  throw sqlError(
    '42804',
    `column "${column.name}" is of type ${column.type.displayName} but ${what} is of type ${value.type.displayName}`,
    {
      location: value.location,
      hint: 'You will need to rewrite or cast the expression.',
      routine: 'transformAssignedExpr',
    },
  );
}
