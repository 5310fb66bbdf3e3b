import { isThemisError, objectFrom, thresholds, type ValueObject } from '@themisdb/base';
import type { CollectionInfo } from '@themisdb/catalog';
import { hasOnly, partialRuleKinds, type CollectionRules } from '../../contract/rules.ts';
import type { WriteOrigin } from '../../contract/transaction.ts';
import { rowCodecOf, type RowCodec } from '../../format/codec/row-codec.ts';
import type { AnyRecord } from '../../format/record.ts';
import type { TransactionState } from '../state.ts';

const byRules = new WeakMap<CollectionRules, PartialRows | undefined>();

/**
 * Lets the writer update and remove rows without decoding them whole. A partial row has the columns that the table's rules and
 * indexes read, and those that a statement assigns.
 *
 * This supports the tables of SQL with the rules of `partialRuleKinds` and with indexes on columns, and the updates that keep the
 * `_key`. A row that a rule refuses is declined too, so that the error can show all of it.
 */
export class PartialRows {
  readonly #rules: CollectionRules;
  readonly #codec: RowCodec;
  readonly #needed: readonly string[];
  readonly #assignable: ReadonlySet<string>;

  private constructor(
    collection: CollectionInfo,
    rules: CollectionRules,
    needed: readonly string[],
  ) {
    const { columns, layout, sql, shardKey } = collection;
    const fixed = [
      shardKey,
      ...(sql!.primaryKey?.columns ?? []),
      ...(layout!.key?.slots.map((slot) => layout!.slots[slot]!.name) ?? []),
    ];
    this.#rules = rules;
    this.#codec = rowCodecOf(collection)!;
    this.#needed = needed;
    this.#assignable = new Set(
      columns!
        .map(({ name }) => name)
        .filter((name) => this.#codec.hasSlot(name) && !fixed.includes(name)),
    );
  }

  static of(state: TransactionState, collection: CollectionInfo): PartialRows | undefined {
    const rules = collection.sql && state.rulesOf(collection);
    if (rules === undefined) return undefined;
    if (!byRules.has(rules)) {
      const needed = neededColumns(state, collection, rules);
      byRules.set(rules, needed && new PartialRows(collection, rules, needed));
    }
    return byRules.get(rules);
  }

  tryDecode({ bytes, bodyStart, byteLength }: AnyRecord): ValueObject | undefined {
    return byteLength <= thresholds.partialRowBytesMax && this.#codec.isComplete(bytes, bodyStart)
      ? this.#codec.decodeColumns(this.#needed, bytes, bodyStart)
      : undefined;
  }

  /** Applies the assignments of an SQL statement and the rules to a result of `tryDecode`. */
  tryAssign(
    before: ValueObject,
    assignments: ValueObject,
    origin: WriteOrigin,
  ): ValueObject | undefined {
    const row = objectFrom(before);
    for (const name in assignments) {
      if (!this.#assignable.has(name)) return undefined;
      row[name] = assignments[name]!;
    }
    return tryPreparePartial(this.#rules, row, before, origin);
  }
}

/** Applies the rules to some columns of a row, which have their SQL types. Returns undefined if a rule refuses them. */
export function tryPreparePartial(
  rules: CollectionRules,
  row: ValueObject,
  before: ValueObject | undefined,
  origin: WriteOrigin,
): ValueObject | undefined {
  const operation = before === undefined ? 'insert' : 'update';
  try {
    return rules.prepare(row, { operation, before, isTyped: true, isPartial: true, origin });
  } catch (error) {
    if (isThemisError(error)) return undefined;
    throw error;
  }
}

function neededColumns(
  { context }: TransactionState,
  collection: CollectionInfo,
  rules: CollectionRules,
): string[] | undefined {
  const codec = rowCodecOf(collection);
  if (codec === undefined || collection.type !== 'document' || !hasOnly(rules, partialRuleKinds))
    return undefined;
  // Once a column of the key is dropped, an update has to store the `_key`.
  const { key, slots } = collection.layout!;
  if (key?.slots.some((slot) => slots[slot]!.name === undefined) === true) return undefined;
  const indexed = collection.indexes.flatMap((index) => context.encoderOf(index).attributes);
  const needed = [...new Set([...rules.reads, ...indexed])];
  return needed.every((name): name is string => name !== undefined && codec.hasSlot(name))
    ? needed
    : undefined;
}
