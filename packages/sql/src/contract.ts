/**
 * The contract of PostgreSQL's type system, as the binder, the executor and the protocol use it.
 *
 * Types are static: a value is a plain `Value`, and only its `SqlType` says how to read it. NULL is `null`
 * in every type, and no method of a type, cast or storage conversion receives it.
 *
 * | Type | Computed value |
 * |---|---|
 * | bool, int2, int4, int8, oid, xid, tid, reg* | the plain value; int8 is a `bigint` outside the safe range |
 * | float4, float8 | a number, or `'NaN'`, `'Infinity'` or `'-Infinity'` |
 * | numeric | opaque, except that every integer is valid; create others with `input` |
 * | text, varchar, bpchar, name, char, unknown, uuid, json | a string |
 * | citext, bit, varbit, inet, cidr, macaddr, point, pg_snapshot, timetz, jsonpath, tsvector, tsquery, regconfig | the text form |
 * | hstore | an object |
 * | geometry, geography | a GeoJSON object |
 * | enums | the label |
 * | bytea | hexadecimal digits in lower case |
 * | date | `2026-01-31`, `infinity` or `-infinity` |
 * | timestamp, timestamptz | `2026-01-31T12:00:00.000000Z`, `infinity` or `-infinity` |
 * | time | `12:00:00.000000` |
 * | interval | `[months, days, microseconds]` |
 * | ranges | an array of two bounds, or an empty one; see types/ranges.ts |
 * | jsonb | the value itself; see types/json.ts for a lone JSON null and for exact numbers |
 * | arrays, int2vector, oidvector, vector, halfvec | an array of the elements; see dimensions.ts |
 * | record, composite types | an array of the fields; see `describedRecord` for a record whose fields are not known in advance |
 */
import type { Node } from '@pgsql/types';
import type { Value, Steps, Meter } from '@themisdb/base';
import type { columnTypeNames } from '@themisdb/protocol';

/** One statement of a parsed text. */
export interface ParsedStatement {
  /** The syntax tree. Its `location`s are byte offsets in the whole text, not in this statement. */
  readonly tree: Node;
  /** The text of this statement, without the semicolon. */
  readonly text: string;
  /** The byte offset of `text` in the whole text. */
  readonly offset: number;
  /** The approximate size of the tree in memory, if it was measured. */
  readonly treeBytes?: number;
}

export interface SqlParser {
  /** @throws 42601 for a syntax error, and 54001 for a statement that is nested too deeply. */
  parse(text: string): ParsedStatement[];
}

/** The types whose values are oids and whose text is the name of a catalog object. */
export type ObjectKind =
  | 'regclass'
  | 'regtype'
  | 'regproc'
  | 'regnamespace'
  | 'regrole'
  | 'regprocedure'
  | 'regoper'
  | 'regoperator'
  | 'regcollation'
  | 'regdictionary';

export interface SqlCatalog {
  /** Whether the session belongs to the holder of a token, whose calls have a smaller budget. */
  readonly hasTokenLimits?: boolean;
  /** Looks up a name as written in SQL, which may be quoted or qualified. */
  oidOf(kind: ObjectKind, name: string): number | undefined;
  /** The name as written in SQL: quoted and qualified where necessary. */
  nameOf(kind: ObjectKind, oid: number): string | undefined;
}

/** The surroundings of an evaluation. */
export interface SqlContext extends Pick<Meter, 'charge'>, Partial<Pick<Meter, 'work'>> {
  /** The value of the setting `TimeZone`. */
  readonly timeZone: string;
  /** Undefined if all formats are the defaults. */
  readonly formats?: OutputFormats | undefined;
  /** The start of the transaction. Both times have microseconds in their fraction. */
  readonly nowMs: number;
  /** Set if there is no current time, so that inputs such as `now` and `today` are refused. */
  readonly lacksClock?: boolean | undefined;
  /** The current time, for `clock_timestamp()`. */
  clockMs(): number;
  /** A number that is at least 0 and less than 1. */
  random(): number;
  /** Bytes that are fit for keys and salts. */
  randomBytes(length: number): Uint8Array;
  /** Runs the steps of a call in time slices. It may unwind the call, so their result must be that of the whole call. */
  readonly finish?: (<T>(steps: Steps<T>) => T) | undefined;
  /** Sends the client a warning, once in each session. */
  readonly warn?: ((message: string) => void) | undefined;
  readonly catalog: SqlCatalog;
}

/** The settings `IntervalStyle`, `bytea_output` and `extra_float_digits`, and the part of `DateStyle` that concerns input. */
export interface OutputFormats {
  readonly intervalStyle: string;
  readonly byteaOutput: string;
  readonly extraFloatDigits: number;
  /** `MDY`, `DMY` or `YMD`: the order of the fields in a date such as 01/02/03. */
  readonly dateOrder: string;
}

/** `pg_type.typcategory`. */
export type TypeCategory =
  'A' | 'B' | 'C' | 'D' | 'E' | 'G' | 'I' | 'N' | 'P' | 'R' | 'S' | 'T' | 'U' | 'V' | 'X' | 'Z';

export interface RecordField {
  readonly name: string;
  readonly type: SqlType;
  /** Only the fields of a composite type have these. */
  readonly typmod?: number | undefined;
  readonly domain?: DomainDefinition | undefined;
  readonly collation?: DomainDefinition['collation'];
}

/** A type as plain data: an oid, the fields of a record, a definition, or an array of one of the last two. */
export type TypeKey =
  | number
  | readonly (readonly [name: string, type: TypeKey])[]
  | EnumDefinition
  | CompositeDefinition
  | { readonly of: TypeKey };

/** A composite type, or the row type of a table. */
export interface CompositeDefinition {
  /** The array type has the next oid. */
  readonly oid: number;
  readonly schema: string;
  readonly name: string;
  readonly fields: readonly (Omit<RecordField, 'type'> & { readonly type: TypeKey })[];
}

/** A domain constrains a column, variable or cast. Its values have the base type. */
export interface DomainDefinition {
  readonly schema: string;
  readonly name: string;
  /** Whether it applies to the elements of an array. */
  readonly isArray?: boolean | undefined;
  readonly isNotNull?: boolean | undefined;
  /** The default and the conditions are a `StoredSql` of the package `catalog`. */
  readonly default?: string | object | undefined;
  /** A `CollationRef` of the catalog. */
  readonly collation?: string | { readonly oid: number; readonly builtIn: string } | undefined;
  /** Conditions on the column `value`. */
  readonly checks: readonly { readonly name: string; readonly text: string | object }[];
  /** The domain on which this one is defined. */
  readonly base?: DomainDefinition | undefined;
}

export interface EnumDefinition {
  /** The array type has the next oid. */
  readonly oid: number;
  readonly schema: string;
  readonly name: string;
  /** In ascending order. */
  readonly labels: readonly string[];
}

/** A data type. Each type is one object, so types are compared with `===`. */
export interface SqlType {
  readonly oid: number;
  /** `pg_type.typname`, such as `int4` or `_text`. */
  readonly name: string;
  /** The name in messages, such as `integer` or `text[]`. */
  readonly displayName: string;
  readonly category: TypeCategory;
  readonly isPreferred: boolean;
  /** `pg_type.typlen`: the size in bytes, or a negative number if the size varies. */
  readonly length: number;
  /** Whether values can be compared, sorted and grouped. False for json, for example. */
  readonly isComparable: boolean;
  /** For arrays, int2vector and oidvector. */
  readonly element?: SqlType;
  /** For ranges: the type of their bounds. */
  readonly subtype?: SqlType;
  /** The type of an array of this type. */
  readonly array?: SqlType;
  /** The extension that has the type in PostgreSQL, which installs it in the schema `public`. */
  readonly extension?: string;
  /** Separates values of this type in the text of an array. Default: a comma. */
  readonly delimiter?: string;
  /** For the results of `enumType`. */
  readonly enum?: EnumDefinition;
  /** For the results of `compositeType`. */
  readonly composite?: CompositeDefinition;
  /** For records and composite types. */
  readonly fields?: readonly RecordField[];
  /**
   * Parses the text form. It does not apply the type modifier, but intervals need it to read a number without
   * a unit, as in `INTERVAL '90' DAY`.
   */
  input(text: string, context: SqlContext, typmod?: number): Value;
  output(value: Value, context: SqlContext): string;
  /** Parses the binary form. */
  receive(bytes: Uint8Array): Value;
  send(value: Value): Uint8Array;
  /**
   * Exists only if `compareValues` on the values is not the order and equality of the type. The sort keys
   * of one type compare and hash correctly, and are never null.
   */
  readonly sortKey?: (value: Value) => Value;
  /** Fits a value to a type modifier other than −1: it rounds, pads, truncates or throws. */
  readonly applyModifier?: (value: Value, typmod: number, isExplicit: boolean) => Value;
}

/** The part of a ThemisDB column's declaration that determines its values. */
export interface StoredColumn {
  readonly type: (typeof columnTypeNames)[number];
  readonly precision?: number | undefined;
  readonly scale?: number | undefined;
}

/** How a column stores the values of a type. A missing conversion leaves the value unchanged. */
export interface ColumnStorage {
  readonly column: StoredColumn;
  /** Expects a value to which the type modifier has been applied. */
  readonly store?: (value: Value, context?: SqlContext) => Value;
  readonly storeRoutine?: Routine;
  readonly load?: (stored: Value) => Value;
  readonly loadRoutine?: Routine | undefined;
  /** Whether `compareValues` on stored values is the order of the type, so that an index serves it. */
  readonly isOrdered: boolean;
  /**
   * For ordered columns: converts any value of the type, even one that the column cannot hold, so that
   * `compareValues` compares it correctly with stored values. It never throws.
   */
  readonly comparable?: (value: Value) => Value;
  readonly comparableRoutine?: Routine;
}

/** A column of a relational collection, seen from SQL. */
export interface ColumnType extends ColumnStorage {
  readonly type: SqlType;
  readonly typmod: number;
}

export type Volatility = 'immutable' | 'stable' | 'volatile';
export type CastContext = 'implicit' | 'assignment' | 'explicit';

export interface Cast {
  /** Missing if the value is unchanged. */
  readonly convert?: (value: Value, context: SqlContext) => Value;
  /** `convert`, for a call in a plan. */
  readonly routine?: Routine;
  readonly volatility: Volatility;
  readonly canFail: boolean;
}

/** A strict routine is never called with a null argument. It must not keep or change `args`. */
export type ScalarRoutine = (args: readonly Value[], context: SqlContext) => Value;

/** With several result columns, each row is an array. */
export type SetRoutine = (args: readonly Value[], context: SqlContext) => Iterable<Value>;

/** The part of a context that is told about work. */
export type WorkCounter = Pick<SqlContext, 'work'>;

/** The state of an aggregate for one group. */
export interface Accumulator {
  /**
   * Ordered-set aggregates need the number of rows whose last argument is not null before they receive the first one.
   * Their rows arrive in order, so they have no partial state.
   */
  expect?(count: number): void;
  /** Receives every row, also those with null arguments. It does not keep `args`. */
  add(args: readonly Value[], context?: WorkCounter): void;
  /** May be called repeatedly, also between calls of `add`. */
  result(context: SqlContext): Value;
  /** The state as a value, for `merge` on another accumulator of the same aggregate. */
  partial(): Value;
  merge(partial: Value): void;
  /** The estimated size of the state. */
  readonly bytes: number;
  /** Set if `add` keeps the row without reading the earlier ones. */
  readonly onlyCollects?: boolean;
}

export interface AggregateRoutine {
  create(): Accumulator;
}

/** The implementation of each kind of routine. */
export interface Implementations {
  readonly scalar: ScalarRoutine;
  readonly aggregate: AggregateRoutine;
  readonly set: SetRoutine;
}

export type RoutineKind = keyof Implementations;

export interface RoutineFlags {
  /** Whether a null argument gives null, or no rows. True by default, and false for aggregates. */
  readonly isStrict?: boolean;
  /** `immutable` by default. */
  readonly volatility?: Volatility;
  /** Whether some arguments cause an error. True by default. */
  readonly canFail?: boolean;
  /**
   * The factor by which the size of the arguments counts against the budget of a call; see budget.ts. It is 1 by
   * default, and 0 for a routine that reads only a bounded part of its arguments or counts all its work itself.
   */
  readonly passes?: number;
  /** Whether the routine takes arrays of several dimensions as they are. By default it receives their elements in a list. */
  readonly isShaped?: boolean;
  /** Whether the routine returns the `Steps` that compute its result. */
  readonly isInterruptible?: boolean;
  /** Whether PostgreSQL 15 lacks the function. A schema for that version may define its own, which then takes precedence. */
  readonly isNewer?: boolean;
  /** The positions of the arguments of which the result can be a changed copy, made with `writable`; see drafts.ts. */
  readonly editedArguments?: readonly number[];
}

/** One overload of a function or an operator, or one kind of conversion. Each is one object. */
export interface Signature {
  readonly name: string;
  /** The name and the declared parameters, as in `lpad(text, int4, text?)`. A conversion has only its name. */
  readonly text: string;
}

/** A routine as plain data, which means the same in every process. */
export type RoutineKey = readonly [
  signature: string,
  parameters: readonly TypeKey[],
  result: TypeKey,
  typmod?: number,
];

/** A function, operator, aggregate or conversion with concrete types. Equal routines are one object. */
export interface Routine extends Required<
  Omit<RoutineFlags, 'passes' | 'isShaped' | 'isInterruptible' | 'isNewer' | 'editedArguments'>
> {
  readonly signature: Signature;
  /** Its `RoutineKey` as JSON. */
  readonly key: string;
  /** The type modifier that a conversion applies, or that of its column. */
  readonly typmod?: number;
  readonly kind: RoutineKind;
  /** The types to which the arguments must be cast, one for each argument. */
  readonly parameterTypes: readonly SqlType[];
  /** A record type if the routine has several result columns. */
  readonly resultType: SqlType;
  /** For set-returning routines with several columns. */
  readonly resultColumns?: readonly RecordField[];
  /** For set-returning routines whose only column has a name of its own, such as `value`. */
  readonly columnName?: string;
}

/** The optional fields of an error. */
export interface SqlErrorFacts {
  /** The parser's byte offset. Negative offsets are ignored. */
  readonly location?: number | undefined;
  readonly detail?: string | undefined;
  readonly hint?: string | undefined;
  /** The place of the error in the input of COPY, or in stored code. */
  readonly context?: string | undefined;
  readonly schema?: string | undefined;
  readonly table?: string | undefined;
  readonly column?: string | undefined;
  readonly constraint?: string | undefined;
  readonly dataType?: string | undefined;
  /**
   * The function of PostgreSQL that reports this error. It is set only where drivers read it: postgres.js, asyncpg, JDBC
   * and Rails recognize by it that they must prepare a statement again.
   */
  readonly routine?: string | undefined;
}

/** The fields of an ErrorResponse. */
export interface SqlErrorFields extends Omit<SqlErrorFacts, 'location'> {
  readonly sqlstate: string;
  readonly message: string;
  /** Counts characters, from 1. */
  readonly position?: number | undefined;
}
