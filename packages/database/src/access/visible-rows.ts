// What one query has learned from its policies. Evaluating a policy is a query of its own, and costs as much as reading
// dozens of rows.
//
// Invariants:
// 1. A row passes only if the policy has passed it, or a row with identical values in all attributes that the policy reads.
// 2. Nothing is remembered beyond the query, its snapshot, or a change of its role, privileges or settings.
// 3. A volatile policy is evaluated for every row.
import { thresholds, type Awaitable } from '@themisdb/base';
import type { AttributePath, CollectionInfo } from '@themisdb/catalog';
import { identityKey } from '@themisdb/expression';
import type { Uuid } from '@themisdb/protocol';
import type { PlainFilter, StoredRecord } from '@themisdb/storage';

type Records = readonly (StoredRecord | undefined)[];

/** Those conditions of a policy that a shard can test. */
export interface PolicyFilter {
  readonly guard: PlainFilter;
  /** Whether the policy has no other conditions. */
  readonly isWhole: boolean;
}

/** The policy for reading one table. */
export interface ReadPolicy {
  /**
   * Tells which records are visible, and the attributes on which that depends, if it depends on nothing else.
   * @param attributes Those that an earlier call has returned.
   */
  test(
    records: readonly StoredRecord[],
    attributes: readonly AttributePath[] | undefined,
  ): Promise<{
    readonly isVisible: readonly boolean[];
    readonly attributes: readonly AttributePath[] | undefined;
  }>;
  /** Returns all visible rows, or else the estimated cost of that if it exceeds `costMax`. */
  list(costMax: number): Promise<ReadonlySet<Uuid> | number>;
  asFilter(): Promise<PolicyFilter | undefined>;
}

/** The `VisibleRows` of a query, by the uses of its tables. */
export class PolicyResults {
  #tables = new WeakMap<CollectionInfo, VisibleRows>();
  #environment: readonly unknown[] = [];

  /** @param environment Everything else on which the policies depend. */
  of(table: CollectionInfo, environment: readonly unknown[]): VisibleRows {
    if (environment.some((each, i) => each !== this.#environment[i])) {
      this.#environment = environment;
      this.#tables = new WeakMap();
    }
    let rows = this.#tables.get(table);
    if (rows === undefined) this.#tables.set(table, (rows = new VisibleRows()));
    return rows;
  }
}

/** More records are not decoded whole just because the deciding attributes are still unknown. */
const wholeRecordsMax = 8;
/** The cost of fetching a row through an index, and of testing it. See `costs` in the planner. */
const hiddenRowCost = 20;
const hiddenPerVisibleMin = 12;

export class VisibleRows {
  /** For the tables that the policy itself reads. */
  readonly nested: PolicyResults = new PolicyResults();
  /** By the `identityKey` of the deciding attributes. */
  readonly #verdicts = new Map<string, boolean>();
  #attributes: readonly AttributePath[] | undefined;
  #hasTested = false;
  #lastTest: Promise<unknown> = Promise.resolve();
  /** The records that wait for the last test to end. They are then tested together. */
  #nextTest:
    | { readonly records: StoredRecord[]; readonly visible: Promise<ReadonlySet<StoredRecord>> }
    | undefined;
  #hiddenRows = 0;
  #passedRows = 0;
  #listCost = 0;
  #list: Promise<ReadonlySet<Uuid> | undefined> | undefined;
  #filter: Promise<PolicyFilter | undefined> | undefined;

  filter(policy: ReadPolicy): Promise<PolicyFilter | undefined> {
    return (this.#filter ??= policy.asFilter());
  }

  /** Replaces the hidden records by undefined. */
  mask(records: Records, policy: ReadPolicy): Awaitable<(StoredRecord | undefined)[]> {
    const verdicts = records.map((record) => record !== undefined && this.#verdictOn(record));
    const open = records.filter((_, i): _ is StoredRecord => verdicts[i] === undefined);
    const masked = (visible?: ReadonlySet<StoredRecord>): (StoredRecord | undefined)[] =>
      records.map((record, i) => {
        if (record === undefined) return undefined;
        const isVisible = verdicts[i] ?? visible!.has(record);
        if (isVisible) this.#passedRows++;
        else this.#hiddenRows++;
        return isVisible ? record : undefined;
      });
    // The policy runs even without rows, so that its errors do not reveal whether there are any.
    return open.length === 0 && this.#hasTested
      ? masked()
      : this.#enqueue(open, policy).then(masked);
  }

  /**
   * Returns all visible rows, once the query has spent as much on hidden ones as it costs to list the others. A scan uses
   * them only to skip rows, and still masks those that remain.
   */
  list(policy: ReadPolicy): Promise<ReadonlySet<Uuid> | undefined> | undefined {
    const spent = this.#hiddenRows * hiddenRowCost;
    // The estimate is that of an average reader. If this one sees many rows, the list is much longer.
    const seesMany = this.#passedRows * hiddenPerVisibleMin > this.#hiddenRows;
    const hiddenRowsMin = thresholds.hiddenRowsMin * (seesMany ? 32 : 1);
    const isDue = this.#hiddenRows >= hiddenRowsMin && spent >= this.#listCost;
    if (!isDue || this.#attributes === undefined) return this.#list;
    return (this.#list ??= policy.list(spent).then((result) => {
      if (typeof result !== 'number') return result;
      this.#listCost = result;
      this.#list = undefined;
      return undefined;
    }));
  }

  #keyOf(record: StoredRecord): string | undefined {
    return this.#attributes && identityKey(this.#attributes.map((path) => record.read(path)));
  }

  #verdictOn(record: StoredRecord): boolean | undefined {
    const key = this.#keyOf(record);
    return key === undefined ? undefined : this.#verdicts.get(key);
  }

  #enqueue(
    records: readonly StoredRecord[],
    policy: ReadPolicy,
  ): Promise<ReadonlySet<StoredRecord>> {
    if (this.#nextTest === undefined) {
      const all: StoredRecord[] = [];
      const visible = this.#lastTest.then(() => {
        this.#nextTest = undefined;
        return this.#test(all, policy);
      });
      this.#lastTest = visible;
      this.#nextTest = { records: all, visible };
    }
    for (const record of records) this.#nextTest.records.push(record);
    return this.#nextTest.visible;
  }

  async #test(records: readonly StoredRecord[], policy: ReadPolicy): Promise<Set<StoredRecord>> {
    if (!this.#hasTested && records.length > wholeRecordsMax) await this.#test([], policy);
    const visible = new Set<StoredRecord>();
    /** The records without a verdict, of which the first of each group stands for the others. */
    const groups = new Map<string | StoredRecord, StoredRecord[]>();
    for (const record of records) {
      const key = this.#keyOf(record) ?? record;
      const verdict = typeof key === 'string' ? this.#verdicts.get(key) : undefined;
      if (verdict === true) visible.add(record);
      else if (verdict === undefined && groups.get(key)?.push(record) === undefined)
        groups.set(key, [record]);
    }
    if (groups.size === 0 && this.#hasTested) return visible;
    const lists = [...groups.values()];
    const { isVisible, attributes } = await policy.test(
      lists.map(([first]) => first!),
      this.#attributes,
    );
    this.#attributes = attributes;
    this.#hasTested = true;
    for (const [i, list] of lists.entries()) {
      if (isVisible[i]!) for (const record of list) visible.add(record);
      this.#remember(list[0]!, isVisible[i]!);
    }
    return visible;
  }

  #remember(record: StoredRecord, verdict: boolean): void {
    const key = this.#keyOf(record);
    if (this.#verdicts.size >= thresholds.rememberedResultsMax) this.#verdicts.clear();
    else if (key !== undefined) this.#verdicts.set(key, verdict);
  }
}
