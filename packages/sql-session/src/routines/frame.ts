import type { Task, Value } from '@themisdb/base';
import { soleExpression, sqlTree } from '@themisdb/planner';
import {
  recordType,
  sqlError,
  types,
  unsupported,
  type RecordField,
  type SqlType,
} from '@themisdb/sql';
import type { CollationRef } from '@themisdb/catalog';
import { declaredCollation } from '../plpgsql/local-collation.ts';
import type { Sql, Target, Variable } from '../plpgsql/syntax.ts';
import type { SqlRow } from '../statement/statement.ts';
import { declaredTypeOf } from '../system-catalog/session-catalog.ts';
import {
  collationAt,
  opened,
  plain,
  type Datum,
  type RoutineExecution,
  type Slots,
} from './execution.ts';
import { VariableDrafts } from './variable-drafts.ts';

type ModifiedType = sqlTree.ModifiedType;

const pieceBytes = 64;
const openType = plain(types.record);

/** The variables of one call of a PL/pgSQL function. */
export class Frame implements Slots {
  readonly values: Value[];
  /** A variable of the type `record` has the type of its current value. */
  readonly types: ModifiedType[];
  readonly variables: readonly Variable[];
  readonly inputCollation: CollationRef | undefined;
  readonly declaredCollations: (CollationRef | undefined)[] = [];
  readonly recordFields: (readonly RecordField[] | undefined)[] = [];
  readonly execution: RoutineExecution;
  readonly drafts: VariableDrafts = new VariableDrafts();
  readonly #bytes: number[] = [];
  /** The size of each variable when it was last measured. Measuring after each edit would take quadratic time. */
  readonly #measuredBytes: number[] = [];

  constructor(variables: readonly Variable[], given: Slots, execution: RoutineExecution) {
    this.variables = variables;
    this.execution = execution;
    this.inputCollation = given.inputCollation;
    this.values = variables.map((_, i) => given.values[i] ?? null);
    this.types = variables.map((_, i) => given.types[i] ?? openType);
  }

  define(slot: number, { value, type }: Datum): void {
    this.types[slot] = plain(type);
    this.#store(slot, value);
  }

  /** Gives a variable its declared type and its initial value. */
  *initialize(slot: number): Task<void> {
    const declaration = this.variables[slot]!;
    const { type: written, initial, cursor, name } = declaration;
    const { catalog } = this.execution.context;
    const type =
      'name' in written!
        ? declaredTypeOf(written.name, catalog)
        : written!.field === undefined
          ? { ...this.types[written!.slot]!, collation: collationAt(this, written!.slot) }
          : this.#field(written!.slot, written!.field);
    this.declaredCollations[slot] = declaredCollation(declaration, type, catalog.collationNames);
    this.types[slot] = type;
    this.recordFields[slot] = undefined;
    this.values[slot] = cursor === undefined ? null : name;
    if (initial !== undefined) yield* this.compute({ slot }, initial);
    else if (type.domain !== undefined)
      yield* this.assign({ slot }, { value: null, type: type.type });
  }

  #field(
    slot: number,
    name: string,
  ): ModifiedType & Pick<RecordField, 'collation'> & { readonly position: number } {
    const { type } = this.types[slot]!;
    const record = this.variables[slot]!.name;
    if (type === types.record) throw sqlError('55000', `record "${record}" is not assigned yet`);
    const position = type.fields?.findIndex((field) => field.name === name) ?? -1;
    if (position < 0) throw sqlError('42703', `record "${record}" has no field "${name}"`);
    const fields = this.recordFields[slot] ?? type.fields!;
    const { type: own, typmod = -1, domain, collation } = fields[position]!;
    return { type: own, typmod, domain, collation, position };
  }

  /** Undefined if the target takes any row, or is a part that the binder has to assign. */
  typeOf({ slot, field, part }: Target): ModifiedType | undefined {
    const type = this.types[slot]!;
    if (field !== undefined && (type.domain === undefined || part === undefined))
      return this.#field(slot, field);
    return part !== undefined || type.type === types.record || this.recordFields[slot]
      ? undefined
      : type;
  }

  *compute(target: Target, sql: Sql): Task<void> {
    const type = this.typeOf(target);
    const isWhole = type !== undefined && target.field === undefined;
    const datum = yield* this.execution.evaluate(
      sql,
      this,
      type,
      isWhole ? target.slot : undefined,
    );
    if (type !== undefined) return this.#put(target, datum.value);
    if (target.part !== undefined)
      return this.#store(target.slot, (yield* this.execution.withPart(target, datum, this)).value);
    // The output parameters of a function have no modifiers, so nothing is unknown about its result.
    const call = sqlTree.nodeAs(soleExpression(sql.parsed.tree), 'FuncCall');
    const isKnown =
      call !== undefined &&
      datum.type.fields?.[0]?.name !== 'f1' &&
      datum.type.composite === undefined;
    yield* this.assign(target, datum, isKnown ? datum.type.fields?.slice() : undefined);
  }

  *assign(target: Target, datum: Datum, columns?: readonly RecordField[]): Task<void> {
    const { slot, part } = target;
    const type = this.typeOf(target);
    if (type !== undefined) return this.#put(target, yield* this.execution.convert(datum, type));
    if (part !== undefined)
      return this.#store(slot, (yield* this.execution.withPart(target, datum, this)).value);
    if (datum.type.fields === undefined && datum.value !== null)
      throw sqlError('42804', 'cannot assign non-composite value to a record variable');
    this.recordFields[slot] = columns ?? this.#fieldsOf(datum);
    this.define(
      slot,
      datum.type.fields === undefined ? { value: null, type: types.record } : datum,
    );
  }

  /** The copy of a `record` has the same fields as its original. */
  #fieldsOf({ value, type }: Datum): readonly RecordField[] | undefined {
    const original = this.recordFields.find(
      (fields, slot) =>
        fields !== undefined && this.values[slot] === value && this.types[slot]!.type === type,
    );
    return original ?? type.fields;
  }

  /** Assigns a row to one composite variable, or its fields to a list of variables. Without a row, they become null. */
  *assignRow(
    targets: readonly Target[],
    columns: readonly RecordField[],
    row: SqlRow | undefined,
  ): Task<void> {
    const first = targets[0]!;
    const type = this.typeOf(first)?.type;
    const isWhole =
      targets.length === 1 &&
      first.part === undefined &&
      (type === undefined || type.fields !== undefined);
    if (isWhole)
      return yield* this.assign(
        first,
        { value: row ?? columns.map(() => null), type: rowTypeWith(columns) },
        columns,
      );
    for (const [i, target] of targets.entries())
      yield* this.assign(target, opened(row?.[i] ?? null, columns[i]?.type ?? types.text));
  }

  #put({ slot, field }: Target, value: Value): void {
    if (field === undefined) return this.#store(slot, value);
    const { type, position } = this.#field(slot, field);
    if (type.applyModifier !== undefined) this.#checkModifierKnown(slot, field);
    const row =
      (this.values[slot] as SqlRow | null) ?? this.types[slot]!.type.fields!.map(() => null);
    this.#store(slot, row.with(position, value));
  }

  /** An anonymous row from an expression has lost the modifiers to which PostgreSQL fits an assigned value. @throws 0A000 */
  #checkModifierKnown(slot: number, field: string): void {
    const { composite, fields } = this.types[slot]!.type;
    if (composite !== undefined || (this.recordFields[slot] ?? fields) !== fields) return;
    throw unsupported(
      `assigning to "${this.variables[slot]!.name}.${field}", whose length or precision the record has not kept,`,
      'Fill the record with SELECT … INTO, or declare it with a composite type.',
    );
  }

  #store(slot: number, value: Value): void {
    const { name, isNotNull } = this.variables[slot]!;
    if (value === null && isNotNull === true)
      throw sqlError(
        '22004',
        `null value cannot be assigned to variable "${name}" declared NOT NULL`,
      );
    const bytes = this.#sizeOf(slot, value);
    this.execution.charge(bytes - (this.#bytes[slot] ?? 0));
    this.#bytes[slot] = bytes;
    this.values[slot] = value;
  }

  #sizeOf(slot: number, value: Value): number {
    const drafts = this.drafts.assigned(slot, value);
    const measured = this.#measuredBytes[slot] ?? 0;
    if (drafts !== undefined && drafts.addedBytes < measured / 2)
      return measured + drafts.addedBytes;
    if (drafts !== undefined) drafts.addedBytes = 0;
    // V8 joins the pieces of an appended text only when it is read, as measuring does.
    const old = this.values[slot];
    if (typeof value === 'string' && typeof old === 'string' && value.length >= old.length) {
      const bytes = (this.#bytes[slot] ?? 0) + pieceBytes + 2 * (value.length - old.length);
      if (bytes < 1.5 * measured) return bytes;
    }
    return (this.#measuredBytes[slot] = this.execution.sizeOf(value));
  }
}

const rowTypes = new WeakMap<readonly RecordField[], SqlType>();

export function rowTypeWith(columns: readonly RecordField[]): SqlType {
  if (!rowTypes.has(columns)) rowTypes.set(columns, recordType(columns));
  return rowTypes.get(columns)!;
}
