import { domainOf, sqlColumnType } from '@themisdb/models';
import {
  collationFor,
  compileRowExpression,
  nextvalText,
  sqlTree,
  tableColumns,
  type CompiledExpression,
  type ExpressionUse,
  storedExpression,
  literalCastName,
  type CollationNames,
} from '@themisdb/planner';
import {
  columnStorage,
  enumOf,
  sqlError,
  types,
  unsupported,
  type pg,
  type SqlType,
} from '@themisdb/sql';
import { columnPairsOf, findColumn } from '@themisdb/storage';
import {
  type CollectionInfo,
  type ColumnSpec,
  type Definition,
  dependentPartsOf,
  type EncryptionSpec,
  type ForeignKeySpec,
  mapBindings,
  ownColumnsIn,
  type SqlCheck,
  type SqlColumn,
  type SqlComment,
  type SqlDefinition,
  type SqlIndex,
  type SqlSequence,
  type StoredSql,
  withOwnTable,
  withStoredSql,
} from '@themisdb/catalog';
import { encryptionAfter } from '@themisdb/database';
import { attributeOfColumn, columnOfAttribute } from '@themisdb/protocol';
import { foreignKeyName } from '../../system-catalog/names/relations.ts';
import type { QualifiedName } from '../../system-catalog/names/stored-text.ts';
import { mustBeSupported, withAttributes } from './constraint-attributes.ts';
import { qualifiedNameOf, relationNameOf, type Ddl } from '../ddl-context.ts';
import { compileColumn, compileIndex, compileForeignKey } from './draft-compiler.ts';
import { addKey } from './draft-indexes.ts';
import { foreignKeyOf } from './foreign-key.ts';
import { defineSequence } from '../sequences/sequence-options.ts';
import { hintForShardKey } from './shard-keys.ts';
import { columnTuningAfter } from './tuning.ts';
import { expressionDefinition } from '../../system-catalog/functions/definitions.ts';
import { addExclusion } from './exclusion-constraints.ts';

const { namesOf, nodeAs, nodesAs } = sqlTree;

export type DraftIndex = Omit<SqlIndex, 'fields' | 'isEnforcing'>;

const serialTypes: Readonly<Record<string, SqlType>> = {
  smallserial: types.int2,
  serial2: types.int2,
  serial: types.int4,
  serial4: types.int4,
  bigserial: types.int8,
  serial8: types.int8,
};
const columnsMax = 1600;

/** The declaration of a column that holds a type. */
export function columnOfType(
  name: string,
  {
    type,
    typmod,
    domain,
    collation = domain?.collation,
  }: sqlTree.ModifiedType & Pick<SqlColumn, 'collation'>,
  collate?: { readonly clause: pg.CollateClause; readonly names: CollationNames },
): ColumnSpec {
  if (columnOfAttribute(name) !== name)
    throw sqlError('42701', `column name "${name}" conflicts with a system column name`, {
      hint: `A column "${columnOfAttribute(name)}" is stored under this name. Choose another one.`,
    });
  return {
    name: attributeOfColumn(name),
    ...columnStorage(type, typmod).column,
    sql: {
      type: type.name,
      typmod: typmod < 0 ? undefined : typmod,
      enum: enumOf(type),
      composite: (type.element ?? type).composite,
      domain,
      collation: collate ? collationFor(collate.clause, type, collate.names) : collation,
    },
  };
}

/**
 * The definition of a table while CREATE TABLE or ALTER TABLE changes it. Its expressions are bound as they are added,
 * and `finish` compiles them all for the final columns.
 */
export class TableDraft {
  readonly schema: string;
  readonly name: string;
  columns: ColumnSpec[];
  foreignKeys: ForeignKeySpec[];
  checks: Omit<SqlCheck, 'expression'>[];
  /** The kind, and the parts of the definition that need no compilation. `finish` replaces the others. */
  properties: SqlDefinition;
  indexes: DraftIndex[];
  comment: string | undefined;
  indexComments: readonly SqlComment[];
  constraintComments: readonly SqlComment[];
  shardKey: string | undefined;
  encryption: EncryptionSpec | undefined;
  /** The sequences that new columns need. */
  readonly sequences: Map<string, SqlSequence> = new Map();
  /** The new names of indexes and constraints, by their old ones. */
  readonly renamedParts: Map<string, string> = new Map();
  readonly ddl: Ddl;
  readonly old: CollectionInfo | undefined;
  /** The columns whose expressions are still as they were written, because they can use later columns or new sequences. */
  readonly #unbound = new Set<string>();
  /** Foreign keys wait for the end of the statement, because they can refer to keys that it declares later. */
  readonly #pendingKeys: {
    readonly constraint: pg.Constraint;
    readonly columns: readonly string[];
  }[] = [];

  constructor(ddl: Ddl, { schema, name }: QualifiedName, old?: CollectionInfo) {
    this.ddl = ddl;
    this.old = old;
    this.schema = schema;
    this.name = name;
    this.columns = [...(old?.columns ?? [])];
    this.foreignKeys = [...(old?.foreignKeys ?? [])];
    this.checks = [...(old?.sql?.checks ?? [])];
    this.indexes = [...(old?.sql?.indexes ?? [])];
    this.properties = old?.sql ?? {};
    this.comment = old?.sql?.comment;
    this.indexComments = old?.sql?.indexComments ?? [];
    this.constraintComments = old?.sql?.constraintComments ?? [];
    this.shardKey = old?.shardKey;
    this.encryption = old?.encryption;
  }

  get primaryKey(): SqlDefinition['primaryKey'] {
    const index = this.indexes.find(({ constraint }) => constraint === 'primary');
    return (
      index && {
        name: index.name,
        columns: index.keys.map(({ column }) => this.column(column!).name),
      }
    );
  }

  /** Whether the table has the text columns `_from` and `_to`, which make its rows edges. */
  get hasEnds(): boolean {
    return ['_from', '_to'].every(
      (end) => this.hasColumn(end) && sqlColumnType(this.column(end)).type === types.text,
    );
  }

  hasColumn(name: string): boolean {
    return findColumn(this.columns, name) !== undefined;
  }

  /** A table that was declared over HTTP also has the column `_key`. */
  isTaken(name: string): boolean {
    return (
      this.hasColumn(name) ||
      (this.old !== undefined &&
        tableColumns(this.old).some((each) => each.name === name && !each.spec && !each.isHidden))
    );
  }

  column(name: string): ColumnSpec {
    const found = findColumn(this.columns, name);
    if (found === undefined)
      throw sqlError('42703', `column "${name}" of relation "${this.name}" does not exist`);
    return found;
  }

  /** Changes a column. One that was declared over HTTP keeps the SQL type that it was seen as. */
  change(name: string, patch: Partial<ColumnSpec>, sql?: Partial<SqlColumn>): void {
    const column = this.column(name);
    const { type, typmod } = sqlColumnType(column);
    const declared = sql && {
      sql: { type: type.name, typmod: typmod < 0 ? undefined : typmod, ...column.sql, ...sql },
    };
    this.columns[this.columns.indexOf(column)] = { ...column, ...patch, ...declared };
  }

  compile(
    text: StoredSql | pg.Node,
    use: ExpressionUse,
    columns: readonly ColumnSpec[] = this.columns,
  ): CompiledExpression {
    const { schema } = this.ddl;
    const node =
      typeof text === 'string' || 'parts' in text ? storedExpression(text, schema) : text;
    return compileRowExpression(node, use, { name: this.name, columns }, schema);
  }

  /** Binds an expression over the columns of the table. See `StoreOptions.isPrinted`. */
  store(given: pg.Node | string, use: ExpressionUse, isPrinted?: boolean): StoredSql {
    const text = typeof given === 'string' ? given : this.ddl.source.of(given);
    return this.ddl.storeExpression(text, { own: 'columns', isPrinted }, (node, schema) =>
      compileRowExpression(node, use, this, schema),
    );
  }

  #setLater(name: string, expression: string): void {
    this.change(name, {}, { expression });
    this.#unbound.add(name);
  }

  #useOf(name: string): ExpressionUse {
    const column = this.column(name);
    return {
      kind: column.generated === undefined ? 'DEFAULT expression' : 'column generation expression',
      column,
    };
  }

  /** Changes all expressions. */
  mapTexts(change: (text: StoredSql) => StoredSql): void {
    const { checks, indexes, properties } = this;
    // Only the compiled forms are missing, which `finish` adds.
    this.adopt(
      withStoredSql(
        {
          columns: this.columns,
          sql: { ...properties, checks, indexes } as unknown as SqlDefinition,
        },
        change,
      ),
    );
  }

  adopt({ columns, sql = {} }: Definition): void {
    this.columns = [...columns!];
    this.properties = sql;
    this.checks = [...(sql.checks ?? [])];
    this.indexes = [...(sql.indexes ?? [])];
  }

  /** As in PostgreSQL, the expressions that read a column are printed with their casts and bound again when its type changes. */
  rebind(columns: ReadonlySet<string>): void {
    const old = new Set(dependentPartsOf(this.old!).flatMap(({ texts }) => texts));
    const again = (text: StoredSql, use: ExpressionUse): StoredSql =>
      old.has(text) && ownColumnsIn(text).some((name) => columns.has(attributeOfColumn(name)))
        ? this.store(
            expressionDefinition(text, qualifiedNameOf(this.old!), false, this.ddl.names),
            use,
          )
        : text;
    this.checks = this.checks.map((check) => ({
      ...check,
      text: again(check.text, { kind: 'check constraint' }),
    }));
    this.indexes = this.indexes.map((index) => ({
      ...index,
      keys: index.keys.map((key) =>
        key.column === undefined
          ? { ...key, text: again(key.text, { kind: 'index expression' }) }
          : key,
      ),
      predicate: index.predicate && again(index.predicate, { kind: 'check constraint' }),
    }));
  }

  /** Adds a column, and returns the constraints of its definition that may name other columns. */
  addColumn({
    colname,
    typeName,
    collClause,
    constraints,
    compression,
    storage_name,
  }: pg.ColumnDef): pg.Constraint[] {
    const name = colname!;
    if (this.isTaken(name))
      throw sqlError(
        '42701',
        this.old
          ? `column "${name}" of relation "${this.name}" already exists`
          : `column "${name}" specified more than once`,
      );
    if (this.columns.length >= columnsMax)
      throw sqlError('54011', `tables can have at most ${columnsMax} columns`);
    const typeText = namesOf(typeName!.names).join('.');
    const serial = Object.hasOwn(serialTypes, typeText) ? serialTypes[typeText] : undefined;
    this.columns.push(
      columnOfType(
        name,
        serial ? { type: serial, typmod: -1 } : sqlTree.resolveTypeName(typeName!, this.ddl.names),
        collClause && { clause: collClause, names: this.ddl.schema },
      ),
    );
    const dimensions = typeName!.arrayBounds?.length ?? 0;
    if (dimensions > 1) this.change(name, {}, { tuning: { dimensions } });
    for (const [subtype, sval] of [
      ['AT_SetCompression', compression],
      ['AT_SetStorage', storage_name],
    ] as const)
      if (sval !== undefined)
        this.change(
          name,
          {},
          { tuning: columnTuningAfter(this.column(name), { subtype, def: { String: { sval } } }) },
        );
    if (serial !== undefined) {
      const sequence = this.#addSequence(name, undefined);
      this.change(name, { notNull: true }, { sequence });
      this.#setLater(name, nextvalText(sequence, this.schema));
    }
    return this.addColumnOptions(name, constraints);
  }

  /** Returns the constraints that may name other columns. */
  addColumnOptions(name: string, constraints: readonly pg.Node[] | undefined): pg.Constraint[] {
    return withAttributes(nodesAs(constraints, 'Constraint')).filter(
      (constraint) => !this.#addColumnConstraint(name, constraint),
    );
  }

  #addSequence(column: string, options: readonly pg.Node[] | undefined): string {
    const given = nodesAs(options, 'DefElem').find(({ defname }) => defname === 'sequence_name');
    const { schemaname = this.schema, relname } = relationNameOf(
      namesOf(sqlTree.itemsOf(given?.arg)),
    );
    if (this.ddl.mustSchema(schemaname) !== this.schema)
      throw sqlError('55000', 'sequence must be in same schema as table it is linked to');
    const name =
      relname ?? this.ddl.freeName(this, [column], 'seq', (each) => this.sequences.has(each));
    this.ddl.isNew({ schema: this.schema, name });
    this.sequences.set(name, defineSequence(options, sqlColumnType(this.column(column)).type));
    return name;
  }

  /** Returns false for a constraint that belongs to the table. */
  #addColumnConstraint(name: string, constraint: pg.Constraint): boolean {
    const { contype, raw_expr, location } = constraint;
    const { sql } = this.column(name);
    if (
      /DEFAULT|IDENTITY|GENERATED/.test(contype!) &&
      (sql!.expression ?? sql!.identity) !== undefined
    )
      throw sqlError(
        '42601',
        `multiple default values specified for column "${name}" of table "${this.name}"`,
        { location },
      );
    if (contype === 'CONSTR_NOTNULL') this.change(name, { notNull: true });
    else if (contype === 'CONSTR_DEFAULT') this.setDefault(name, raw_expr);
    else if (contype === 'CONSTR_IDENTITY') this.addIdentity(name, constraint);
    else if (contype === 'CONSTR_GENERATED') {
      if (constraint.generated_kind !== 's')
        throw sqlError('42601', 'generated columns must be STORED', { location });
      this.change(name, { generated: '' });
      this.#setLater(name, this.ddl.source.of(raw_expr!));
    } else return contype === 'CONSTR_NULL';
    return true;
  }

  addIdentity(name: string, { generated_when, options }: pg.Constraint): void {
    if (!/^int\d$/.test(sqlColumnType(this.column(name)).type.name))
      throw sqlError('22023', 'identity column type must be smallint, integer, or bigint');
    this.change(
      name,
      { notNull: true },
      {
        identity: generated_when === 'a' ? 'always' : 'by default',
        sequence: this.#addSequence(name, options),
      },
    );
  }

  setDefault(name: string, expression: pg.Node | undefined): void {
    const column = this.column(name);
    if (column.generated !== undefined || column.sql?.identity !== undefined)
      throw sqlError(
        '42601',
        `column "${name}" of relation "${this.name}" is ${column.sql?.identity ? 'an identity' : 'a generated'} column`,
      );
    const literal = nodeAs(expression, 'A_Const');
    const { type, typmod } = sqlColumnType(column);
    // PostgreSQL keeps DEFAULT NULL if the type has a modifier.
    const text =
      expression && (literal?.isnull !== true || typmod >= 0 || domainOf(column))
        ? this.ddl.source.of(expression)
        : undefined;
    // A string keeps its type when that of the column changes.
    const cast = literalCastName({ type, typmod, domain: domainOf(column) });
    const shown = text && (literal?.sval ?? literal?.isnull) ? `${text}::${cast}` : text;
    // The sequences of new columns do not exist before `finish`.
    const isEarly = [...this.sequences.keys()].some((sequence) => text?.includes(sequence));
    if (expression !== undefined && !isEarly)
      this.compile(expression, { kind: 'DEFAULT expression', column });
    this.change(
      name,
      { default: undefined, defaultExpression: undefined },
      {
        expression: isEarly ? undefined : shown && this.store(shown, this.#useOf(name)),
        needsSession: undefined,
      },
    );
    if (isEarly) this.#setLater(name, shown!);
    else this.#unbound.delete(name);
  }

  /** A plain index is no constraint, so it can have the name of a check or of a foreign key. */
  hasConstraint(name: string): boolean {
    return (
      this.checks.some((check) => check.name === name) ||
      this.indexes.some((index) => index.name === name && index.constraint !== undefined) ||
      this.foreignKeys.some((key) => foreignKeyName(this.name, key) === name)
    );
  }

  hasIndex(name: string): boolean {
    return this.indexes.some((index) => index.name === name);
  }

  /** Makes a name that no index or constraint has. */
  freeName(parts: readonly string[], label: string): string {
    return this.ddl.freeName(
      this,
      parts,
      label,
      (name) => this.hasIndex(name) || this.hasConstraint(name),
    );
  }

  /** Returns the given name of a new constraint, or makes one. */
  constraintName({ conname }: pg.Constraint, parts: readonly string[], label: string): string {
    if (conname === undefined) return this.freeName(parts, label);
    if (this.hasConstraint(conname))
      throw sqlError('42710', `constraint "${conname}" for relation "${this.name}" already exists`);
    return conname;
  }

  /** @param column The column in whose definition the constraint stands. */
  addConstraint(constraint: pg.Constraint, column?: string): void {
    const { contype, raw_expr, location } = constraint;
    mustBeSupported(constraint);
    const listed = (nodes: readonly pg.Node[] | undefined): string[] =>
      column === undefined ? namesOf(nodes) : [column];
    if (contype === 'CONSTR_FOREIGN')
      this.#pendingKeys.push({ constraint, columns: listed(constraint.fk_attrs) });
    else if (contype === 'CONSTR_PRIMARY' || contype === 'CONSTR_UNIQUE')
      addKey(this, constraint, listed(constraint.keys));
    else if (contype === 'CONSTR_EXCLUSION') addExclusion(this, constraint);
    else if (contype === 'CONSTR_CHECK') {
      const { columns } = this.compile(raw_expr!, { kind: 'check constraint' });
      this.checks.push({
        name: this.constraintName(constraint, columns.length === 1 ? columns : [], 'check'),
        text: this.store(raw_expr!, { kind: 'check constraint' }),
        isNotValid: this.old && constraint.skip_validation,
        isNoInherit: constraint.is_no_inherit,
      });
    } else
      throw unsupported(
        'NOT NULL as a constraint of the table',
        'Declare it on the column, or use ALTER COLUMN … SET NOT NULL.',
        location,
      );
  }

  /** Removes a column, with the constraints and indexes of this table that use it. */
  dropColumn(name: string): void {
    const column = this.column(name);
    const reads = (text: StoredSql | undefined): boolean => ownColumnsIn(text).includes(name);
    this.columns.splice(this.columns.indexOf(column), 1);
    this.checks = this.checks.filter(({ text }) => !reads(text));
    this.indexes = this.indexes.filter(
      ({ keys, predicate, included }) =>
        !included?.includes(name) && ![predicate, ...keys.map(({ text }) => text)].some(reads),
    );
    this.foreignKeys = this.foreignKeys.filter(
      (key) => !columnPairsOf(key).some((pair) => pair.column === column.name),
    );
    this.encryption &&= encryptionAfter(
      this.encryption,
      (each) => each === column.name,
      (each) => each,
    );
  }

  renameColumn(from: string, to: string): void {
    const name = (each: string): string => (each === from ? to : each);
    const stored = this.column(from).name;
    const attribute = (each: string): string => (each === stored ? attributeOfColumn(to) : each);
    this.shardKey &&= attribute(this.shardKey);
    this.encryption &&= encryptionAfter(this.encryption, () => false, attribute);
    this.mapTexts((text) =>
      mapBindings(text, (each) =>
        each.kind === 'own column' ? { ...each, name: name(each.name) } : each,
      ),
    );
    const own = this.old!.name;
    const { partitioning } = this.properties;
    if (partitioning !== undefined) {
      const keys = partitioning.keys.map((key) => ({
        ...key,
        column: key.column && name(key.column),
      }));
      this.properties = { ...this.properties, partitioning: { ...partitioning, keys } };
    }
    this.properties = {
      ...this.properties,
      triggers: this.properties.triggers?.map((each) => ({
        ...each,
        columns: each.columns?.map(name),
      })),
    };
    this.columns = this.columns.map((column) => ({
      ...column,
      name: attribute(column.name),
    }));
    this.indexes = this.indexes.map((index) => ({
      ...index,
      keys: index.keys.map((key) => ({
        ...key,
        column: key.column && name(key.column),
      })),
      included: index.included?.map(name),
    }));
    this.foreignKeys = this.foreignKeys.map((key) => {
      const isOwn = key.references.collection === own;
      const [first, ...more] = columnPairsOf(key).map((pair) => ({
        column: attribute(pair.column),
        references: isOwn ? attribute(pair.references) : pair.references,
      }));
      const references = isOwn ? { collection: own, column: first!.references } : key.references;
      return {
        ...key,
        column: first!.column,
        references,
        ...(more.length > 0 && { moreColumns: more }),
      };
    });
  }

  /** Compiles the definition. The sequences of its columns must exist by now. */
  async finish(): Promise<{
    columns: ColumnSpec[];
    foreignKeys: ForeignKeySpec[];
    sql: SqlDefinition;
  }> {
    const { ddl } = this;
    for (const name of this.#unbound) {
      await ddl.pause();
      this.change(
        name,
        {},
        { expression: this.store(this.column(name).sql!.expression as string, this.#useOf(name)) },
      );
    }
    this.#unbound.clear();
    // LIKE, a parent and a restore bring the expressions of another table.
    this.mapTexts((text) => withOwnTable(text, this.name));
    this.columns = await ddl.map(this.columns, (column) => compileColumn(this, column));
    const { primaryKey, shardKey, comment, name } = this;
    const ends = (columns: readonly ColumnSpec[] = []): string =>
      columns
        .flatMap((each) =>
          /^_(from|to)$/.test(each.name) ? `${each.name} ${each.sql?.type} ${each.notNull}` : [],
        )
        .join();
    if (
      this.old !== undefined &&
      (this.old.type === 'edge' || this.hasEnds) &&
      ends(this.old.columns) !== ends(this.columns)
    )
      throw unsupported(
        'adding, changing or dropping the text columns _from and _to',
        'Create a new table, and copy the rows with INSERT … SELECT.',
      );
    if (shardKey !== undefined && primaryKey?.columns.includes(shardKey) === false)
      throw sqlError(
        '42P16',
        `the primary key of "${name}" must include its shard key "${shardKey}"`,
        { hint: this.old && hintForShardKey(this, shardKey) },
      );
    for (const { column } of this.properties.partitioning?.keys ?? [])
      if (
        this.indexes.some(
          ({ isUnique, keys }) =>
            isUnique && (column === undefined || keys.every((key) => key.column !== column)),
        )
      )
        throw sqlError(
          '0A000',
          'unique constraint on partitioned table must include all partitioning columns',
        );
    if (
      this.properties.partitioning &&
      this.indexes.some(({ constraint }) => constraint === 'exclusion')
    )
      throw unsupported(
        'an exclusion constraint on a partitioned table',
        'Add it to each partition.',
      );
    if (this.properties.partitioning && this.checks.some(({ isNoInherit }) => isNoInherit))
      throw sqlError('42P16', `cannot add NO INHERIT constraint to partitioned table "${name}"`);
    const indexes = await ddl.map(this.indexes, (index) => compileIndex(this, index));
    const checks = await ddl.map(this.checks, (check) => {
      const { text } = this.compile(check.text, {
        kind: 'check constraint',
        isBound: check.isBound,
      });
      return { ...check, expression: text ?? 'true', callsCode: text === undefined || undefined };
    });
    const sql = {
      ...this.properties,
      ...this.ddl.storageNames(this).sql,
      // Rows can share the value of a deferrable primary key for a while, so it cannot be their `_key`.
      primaryKey: indexes.some((each) => each.name === primaryKey?.name && each.deferrable)
        ? undefined
        : primaryKey,
      checks,
      indexes,
      comment,
      indexComments: existing(this.indexComments, (each) => this.hasIndex(each)),
      constraintComments: existing(this.constraintComments, (each) => this.hasConstraint(each)),
    };
    const own = {
      sql,
      columns: this.columns,
      indexes: [...(this.old?.indexes ?? []), ...uniqueIndexesOf(indexes)],
    };
    for (const { constraint, columns } of this.#pendingKeys.splice(0)) {
      await ddl.pause();
      this.foreignKeys.push(foreignKeyOf(this, constraint, columns, own));
    }
    return {
      columns: [...this.columns],
      foreignKeys: this.foreignKeys.map((key) => compileForeignKey(this, key)),
      sql,
    };
  }
}

/** Returns as much of the stored indexes that a definition is going to have as `isUniqueOn` needs. */
export function uniqueIndexesOf(indexes: readonly SqlIndex[]): CollectionInfo['indexes'] {
  return indexes
    .filter(({ isEnforcing }) => isEnforcing)
    .map(({ fields }) => ({ fields, state: 'ready', unique: true, type: 'persistent' })) as never;
}

/** Leaves out the comments on dropped indexes or constraints. */
function existing(
  comments: readonly SqlComment[],
  exists: (name: string) => boolean,
): SqlComment[] | undefined {
  return comments.length === 0 ? undefined : comments.filter(({ name }) => exists(name));
}

/** Opens the definition of an existing table for a change. */
export function draftOf(collection: CollectionInfo, ddl: Ddl): TableDraft {
  const table = qualifiedNameOf(collection);
  if (collection.columns === undefined)
    throw unsupported(
      `changing the definition of "${table.name}", which is a ${collection.model} collection without fixed columns,`,
      'ADD COLUMN works. For other rules, use ALTER TABLE … SET (json_schema = …).',
    );
  return new TableDraft(ddl, table, collection);
}
