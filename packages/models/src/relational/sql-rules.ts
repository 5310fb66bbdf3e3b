import {
  attribute,
  isArray,
  isObject,
  isThemisError,
  withDigits,
  type Value,
  type ValueObject,
} from '@themisdb/base';
import { columnOfAttribute, themisError, type ErrorCode } from '@themisdb/protocol';
import {
  clocklessContext,
  columnStorage,
  compositeType,
  enumType,
  sqlTypeOfColumn,
  typeByName,
  types,
  utcContext,
  type ColumnType,
  type CompositeDefinition,
  type DomainDefinition,
  type SqlContext,
  type SqlErrorFacts,
  type SqlType,
  isVector,
} from '@themisdb/sql';
import {
  shownNameOf,
  encryptionOf,
  type CollectionInfo,
  type ColumnSpec,
  type SqlColumn,
  sqlNameOf,
  sqlSchemaOf,
} from '@themisdb/catalog';
import { findColumn, keyOfPrimaryKey, shardKeyPosition, type Rule } from '@themisdb/storage';
import type { CompileRowExpression } from '../contract/row-expressions.ts';

const columnTypes = new WeakMap<ColumnSpec, ColumnType>();

/** Returns the SQL type of a column, with the conversions between its stored and its computed values. */
export function sqlColumnType(column: ColumnSpec): ColumnType {
  let found = columnTypes.get(column);
  if (found !== undefined) return found;
  const type = column.sql && declaredType(column.sql);
  const typmod = column.sql?.typmod ?? -1;
  found = type ? { ...columnStorage(type, typmod), type, typmod } : sqlTypeOfColumn(column);
  columnTypes.set(column, found);
  return found;
}

function declaredType({ type: name, enum: labels, composite }: SqlColumn): SqlType | undefined {
  const type = labels
    ? enumType(labels)
    : composite && compositeType(composite as CompositeDefinition);
  return type === undefined ? typeByName(name) : name === type.name ? type : type.array;
}

/** The domain of a column, or of the elements of an array column. */
export function domainOf(column: ColumnSpec | undefined): DomainDefinition | undefined {
  return column?.sql?.domain as DomainDefinition | undefined;
}

/** Formats stored values as PostgreSQL does in the detail of a constraint violation. Encrypted values are withheld. */
export function shownValues(
  collection: CollectionInfo,
  names: readonly string[],
  row: ValueObject,
): string {
  const shown = (name: string): string => {
    const value = attribute(row, name);
    const column = collection.columns?.find((each) => each.name === name);
    if (value === null) return 'null';
    if (encryptionOf(collection, name) !== undefined) return '…';
    if (column === undefined) return String(value);
    const { type, load } = sqlColumnType(column);
    const text = type.output(load === undefined ? value : load(value), utcContext);
    return text.length > shownLengthMax ? `${text.slice(0, shownLengthMax)}...` : text;
  };
  return names.map(shown).join(', ');
}

const shownLengthMax = 64;

/** The violation of a unique constraint. A column is undefined if that key is an expression. */
export function duplicateKey(
  collection: CollectionInfo,
  constraint: string,
  columns: readonly (string | undefined)[],
  row: ValueObject,
  during: 'write' | 'build' = 'write',
): Error {
  const stored = columns.map(
    (name) => name && (findColumn(collection.columns, name)?.name ?? name),
  );
  const detail = stored.every((name): name is string => name !== undefined && name in row)
    ? `Key (${stored.map(columnOfAttribute).join(', ')})=(${shownValues(collection, stored, row)}) ${during === 'build' ? 'is duplicated' : 'already exists'}.`
    : undefined;
  const message =
    during === 'build'
      ? `could not create unique index "${constraint}"`
      : `duplicate key value violates unique constraint "${constraint}"`;
  const facts = { sqlstate: '23505', constraint, ...(detail && { detail }) };
  return sqlViolation('UNIQUE_VIOLATION', collection, message, facts);
}

/** @throws 42809 if the collection is a materialized view, which only REFRESH writes. */
export function mustNotBeMaterialized(collection: CollectionInfo): void {
  if (collection.sql?.kind !== 'materialized view') return;
  const message = `cannot change materialized view "${sqlNameOf(collection)}"`;
  throw sqlViolation('SCHEMA_VIOLATION', collection, message, {
    sqlstate: '42809',
    hint: 'Change its tables, and run REFRESH MATERIALIZED VIEW.',
  });
}

/** An error with the code that HTTP clients know, and with the SQLSTATE, wording and fields of PostgreSQL. */
export function sqlViolation(
  code: ErrorCode,
  collection: CollectionInfo,
  message: string,
  facts: SqlErrorFacts & { readonly sqlstate: string; readonly references?: object },
): Error {
  const names = {
    collection: collection.name,
    schema: sqlSchemaOf(collection),
    table: sqlNameOf(collection),
  };
  return themisError(code, { message, details: { ...names, ...facts } });
}

/**
 * The rules that SQL adds to those of the columns: the limits of its types, NOT NULL, CHECK constraints, and the
 * primary key, from which the `_key` follows. They receive a row of their own, which has all columns.
 */
export function* sqlRules(
  collection: CollectionInfo,
  compile: CompileRowExpression,
): Iterable<Rule> {
  const { columns = [], sql } = collection;
  const { checks = [], primaryKey } = sql!;
  const table = sqlNameOf(collection);
  const narrowed = columns.filter(
    (column) => column.generated === undefined && isNarrowerInSql(column),
  );
  const required = columns.filter(({ notNull }) => notNull === true);
  const tests = checks.map(({ name, expression }) => ({
    name,
    test: compile(expression, columns),
  }));
  const shardKeyAt = primaryKey === undefined ? -1 : shardKeyPosition(collection);
  const failing = (row: ValueObject): string => {
    const names = columns.map(({ name }) => name);
    return `Failing row contains (${shownValues(collection, names, row)}).`;
  };
  if (narrowed.length > 0)
    yield {
      kind: 'types',
      prepare(given, { isTyped }) {
        const row = given as Record<string, Value>;
        if (isTyped !== true)
          for (const column of narrowed)
            row[column.name] = normalized(collection, column, row[column.name]!);
        return row;
      },
    };
  for (const { name, sql: own, generated } of columns) {
    if (typeof own?.domainCheck !== 'string') continue;
    const check = compile(own.domainCheck, columns);
    yield {
      // A generated column has no value until the BEFORE triggers have fired.
      kind: generated === undefined ? 'domains' : 'checks',
      reads: [name, ...check.attributes],
      prepare(row, { origin, before }) {
        // A value that stays can be older than a constraint that is NOT VALID.
        if (before?.[name] === undefined || before[name] !== row[name])
          check(row, { units: 0, bytes: 0 }, origin);
        return row;
      },
    };
  }
  if (required.length > 0)
    yield {
      kind: 'not null',
      prepare(row) {
        for (let i = 0; i < required.length; i++) {
          const { name } = required[i]!;
          if (row[name] !== null) continue;
          const column = columnOfAttribute(name);
          const message = `null value in column "${column}" of relation "${table}" violates not-null constraint`;
          const facts = { sqlstate: '23502', column, detail: failing(row) };
          throw sqlViolation('SCHEMA_VIOLATION', collection, message, facts);
        }
        return row;
      },
    };
  if (tests.length > 0)
    yield {
      kind: 'checks',
      reads: tests.flatMap(({ test }) => test.attributes),
      prepare(row, { origin }) {
        const spent = { units: 0, bytes: 0 };
        for (let i = 0; i < tests.length; i++) {
          const { name: constraint, test } = tests[i]!;
          if (test(row, spent, origin) !== false) continue;
          const message = `new row for relation "${table}" violates ${constraint === '' ? 'partition constraint' : `check constraint "${constraint}"`}`;
          const facts = { sqlstate: '23514', constraint, detail: failing(row) };
          throw sqlViolation('SCHEMA_VIOLATION', collection, message, facts);
        }
        return row;
      },
    };
  if (primaryKey !== undefined)
    yield {
      kind: 'primary key',
      prepare(given, { before, isTyped, isPartial }) {
        if (isPartial === true) return given;
        const row = given as Record<string, Value>;
        const key = keyOfPrimaryKey(
          primaryKey.columns.map((name) => row[name]!),
          shardKeyAt,
        );
        // An invalid shard key is reported by the store.
        if (key === null) return row;
        const named = before?.['_key'] ?? row['_key'] ?? key;
        if (named !== key && isTyped !== true)
          throw wrongKey(collection, key, before !== undefined);
        row['_key'] = key;
        return row;
      },
    };
}

function wrongKey(table: CollectionInfo, key: string, exists: boolean): Error {
  const columns = table.sql!.primaryKey!.columns.join(', ');
  const name = shownNameOf(table);
  return exists
    ? themisError('IMMUTABLE_ATTRIBUTE', {
        message: `the primary key (${columns}) of ${name} determines the _key, so only an UPDATE in SQL can change it`,
        details: { collection: table.name },
      })
    : themisError('INVALID_KEY', {
        message: `the primary key (${columns}) of ${name} determines the _key, which is ${JSON.stringify(key)} for this row; use that, or leave _key out`,
      });
}

/** Whether the SQL type of a column permits fewer values than its stored type. */
function isNarrowerInSql(column: ColumnSpec): boolean {
  const { type, typmod } = sqlColumnType(column);
  const isExact = [
    types.text,
    types.int8,
    types.bool,
    types.uuid,
    types.bytea,
    types.jsonb,
  ].includes(type);
  return column.sql !== undefined && (!isExact || typmod !== -1);
}

/** Passes a value through its text form, which validates it and makes it canonical. */
function normalized(collection: CollectionInfo, column: ColumnSpec, stored: Value): Value {
  if (stored === null) return null;
  const { type, load } = sqlColumnType(column);
  try {
    mustHaveShape(type, stored);
    const text = type.output(load === undefined ? stored : load(stored), utcContext);
    return withDigits(storedFromText(text, column), 'hidden');
  } catch (error) {
    const isShown = isThemisError(error) && encryptionOf(collection, column.name) === undefined;
    throw themisError('SCHEMA_VIOLATION', {
      message: `column ${column.name} of ${shownNameOf(collection)} must hold a value of type ${type.displayName}${isShown ? `: ${error.message.slice(0, 200)}` : ''}`,
      details: { collection: collection.name, pointer: `/${column.name}`, keyword: column.type },
    });
  }
}

/**
 * Reads the text form of a column's value, as COPY does in the time zone UTC.
 *
 * @throws A ThemisError with a SQLSTATE if the text is not a value of the column's type.
 */
export function storedFromText(text: string, column: ColumnSpec, warn?: SqlContext['warn']): Value {
  const { type, typmod } = sqlColumnType(column);
  return storedFrom(
    type.input(text, clocklessContext, typmod),
    column,
    warn && { ...utcContext, warn },
  );
}

/** Fits a value of a column's type to its modifier, as an assignment does, and returns its stored form. */
export function storedFrom(value: Value, column: ColumnSpec, context?: SqlContext): Value {
  const { type, typmod, store } = sqlColumnType(column);
  const fitted = typmod === -1 ? value : (type.applyModifier?.(value, typmod, false) ?? value);
  return store === undefined ? fitted : store(fitted, context);
}

/** Checks the nesting of arrays and objects, which the text form of a value would hide. @throws SCHEMA_VIOLATION */
export function mustHaveShape(type: SqlType, stored: Value): void {
  if (isArray(stored) && type.element?.composite === undefined && type.element !== types.jsonb) {
    const holdsObjects =
      type.element !== undefined && columnStorage(type.element, -1).column.type === 'object';
    const items = isVector(type) ? stored : stored.flat(5);
    if (items.some((item) => item !== null && (typeof item === 'object') !== holdsObjects))
      throw themisError('SCHEMA_VIOLATION', {
        message: `its elements ${holdsObjects ? 'must' : 'cannot'} be objects`,
      });
  }
  if (isArray(stored) && type.element !== types.jsonb && isRagged(stored))
    throw themisError('SCHEMA_VIOLATION', { message: 'it mixes elements and arrays' });
  mustHaveFields(type, stored);
}

function isRagged(items: readonly Value[]): boolean {
  return items.some(
    (item) => isArray(item) !== isArray(items[0]) || (isArray(item) && isRagged(item)),
  );
}

/** An attribute that a composite type lacks would be lost. */
function mustHaveFields(type: SqlType, stored: Value): void {
  const { fields } = type.element ?? type;
  if (fields === undefined || stored === null) return;
  if (type.element !== undefined && isArray(stored))
    return stored.forEach((item) => mustHaveFields(type, item));
  if (!isObject(stored))
    throw themisError('SCHEMA_VIOLATION', { message: 'a row must be an object' });
  for (const [name, value] of Object.entries(stored)) {
    const field = fields.find((each) => each.name === name);
    if (field === undefined)
      throw themisError('SCHEMA_VIOLATION', { message: `it has no field ${name}` });
    mustHaveFields(field.type, value);
  }
}
