// The part of a rewrite that decodes only the columns which it converts or checks. The loader copies the others as bytes.
import { makeObject, type Value, type ValueObject } from '@themisdb/base';
import type { CollectionInfo } from '@themisdb/catalog';
import {
  hasOnly,
  partialRuleKinds,
  PathReader,
  tryPreparePartial,
  type CollectionRules,
  type RewriteSource,
  type StoredRecord,
  type WriteOrigin,
} from '@themisdb/storage';
import type { ChangePlan } from './collection-change.ts';

export class PartialRewrite {
  readonly source: RewriteSource;
  readonly #plan: ChangePlan;
  readonly #rules: CollectionRules;
  /** The old names of the columns that are decoded. */
  readonly #inputs: readonly string[];
  /** The new and the old name of each unchanged column that a rule reads. */
  readonly #checked: readonly (readonly [string, string])[];
  readonly #reader: PathReader;
  readonly #values: Value[] = [];

  /** Returns undefined if a rule needs the whole row, or a column gets its value in another way than these three: copy, conversion or constant. */
  static tryCreate(
    old: CollectionInfo,
    plan: ChangePlan,
    rules: CollectionRules | undefined,
  ): PartialRewrite | undefined {
    const { kept, changed, conversions, missingValues, spec } = plan;
    const isEncrypted = (old.encryption ?? spec.encryption) !== undefined;
    if (rules === undefined || !hasOnly(rules, partialRuleKinds) || isEncrypted) return undefined;
    const unchanged = new Map(
      [...kept]
        .filter(([from, to]) => !changed.has(from) && conversions?.has(to) !== true)
        .map(([from, to]) => [to, from]),
    );
    const hasValue = (name: string): boolean =>
      unchanged.has(name) || conversions?.has(name) === true || missingValues.has(name);
    return spec.columns!.every(({ name }) => hasValue(name)) && rules.reads.every(hasValue)
      ? new PartialRewrite({ table: old, unchanged }, plan, rules)
      : undefined;
  }

  private constructor(source: RewriteSource, plan: ChangePlan, rules: CollectionRules) {
    this.source = source;
    this.#plan = plan;
    this.#rules = rules;
    this.#checked = [...source.unchanged].filter(([name]) => rules.reads.includes(name));
    const converted = [...(plan.conversions?.values() ?? [])].flatMap(({ reads }) => reads);
    this.#inputs = [...new Set([...converted, ...this.#checked.map(([, oldName]) => oldName)])];
    this.#reader = new PathReader(this.#inputs.map((name) => ({ steps: [name] })));
  }

  /** Decodes the columns of an old row that the conversions and the rules read. */
  inputsOf(row: StoredRecord): ValueObject {
    const inputs = makeObject();
    if (this.#inputs.length > 0) row.readPaths(this.#reader, this.#values);
    for (const [i, name] of this.#inputs.entries()) inputs[name] = this.#values[i]!;
    return inputs;
  }

  /** Returns the stored values of the columns that are not copied, or undefined if a rule refuses the row. */
  tryPrepare(
    inputs: ValueObject,
    converted: ValueObject,
    origin: WriteOrigin,
  ): ValueObject | undefined {
    const row = makeObject();
    for (const [name, value] of this.#plan.missingValues) row[name] = value;
    for (const [name, oldName] of this.#checked) row[name] = inputs[oldName]!;
    return tryPreparePartial(this.#rules, Object.assign(row, converted), undefined, origin);
  }
}
