// What one query has learned from its policies. Evaluating a policy is a query of its own, and costs as much as reading
// dozens of rows. A policy that only compares attributes with values that are the same for all rows needs one such query,
// for those values, and is then compiled. If that query is expensive, as for a list of visible parent rows, it runs only
// once the other tests have cost as much.
//
// Invariants:
// 1. A row passes only if the policy has passed or listed it, or a row with identical values in all attributes that it reads.
// 2. Nothing is remembered beyond the query, its snapshot, or a change of its role, privileges or settings.
// 3. A policy that runs anything volatile is evaluated for every row.
import { andThen, thresholds, type Awaitable } from '@themisdb/base';
import { isDeepEqual, type AttributePath, type CollectionInfo } from '@themisdb/catalog';
import type { Uuid } from '@themisdb/protocol';
import type { CompiledFilter } from '@themisdb/query';
import {
  ProjectedRecord,
  type IndexEntry,
  type PlainFilter,
  type StoredRecord,
} from '@themisdb/storage';
import { Verdicts } from './verdicts.ts';

type Records = readonly (StoredRecord | undefined)[];

/** Those conditions of a policy that a shard can test. */
export interface PolicyFilter {
  readonly guard: PlainFilter;
  /** Whether the policy has no other conditions. */
  readonly isWhole: boolean;
}

/** A whole policy as a function of some attributes. */
export interface CompiledPolicy extends CompiledFilter {
  readonly attributes: readonly AttributePath[];
  readonly filter: PolicyFilter;
}

/** The index entries of some rows, among which are all visible ones. */
export type Candidates = ReadonlyMap<Uuid, IndexEntry>;

/** The policy for reading one table. */
export interface ReadPolicy {
  /** Of all rows. It only decides how they are read. */
  readonly approximateCount: number;
  /**
   * Tells which records are visible, and the attributes on which that depends, if it depends on nothing else.
   * @param attributes Those that an earlier call has returned.
   */
  test(
    records: readonly StoredRecord[],
    attributes: readonly AttributePath[] | undefined,
    onVolatile: () => void,
  ): Promise<{
    readonly isVisible: readonly boolean[];
    readonly attributes: readonly AttributePath[] | undefined;
  }>;
  /** Returns all visible rows, or else the estimated cost of that if it exceeds `costMax`. */
  list(costMax: number): Promise<ReadonlySet<Uuid> | number>;
  /** Looks up the values that the policy requires in an index. Gives up if that has to wait, or finds too many entries. */
  tryFindCandidates(policy: CompiledPolicy, entriesMax: number): Candidates | undefined;
  asFilter(): Promise<PolicyFilter | undefined>;
  /** Returns the estimated cost instead, unless it is below `costMax`. It is infinite if the policy cannot be compiled. */
  compile(costMax: number): Awaitable<CompiledPolicy | number>;
}

/** What is known about the policies, by the uses of their tables. */
export class PolicyResults<Known = VisibleRows> {
  readonly #create: () => Known;
  #tables = new WeakMap<CollectionInfo, Known>();
  #environment: readonly unknown[] = [];

  constructor(create: () => Known) {
    this.#create = create;
  }

  /** @param environment Everything else on which the policies depend. */
  of(table: CollectionInfo, environment: readonly unknown[]): Known {
    if (environment.some((each, i) => each !== this.#environment[i])) {
      this.#environment = environment;
      this.#tables = new WeakMap();
    }
    let known = this.#tables.get(table);
    if (known === undefined) this.#tables.set(table, (known = this.#create()));
    return known;
  }
}

export const newReadResults = (): PolicyResults => new PolicyResults(() => new VisibleRows());

/** A longer list of visible rows is given up. */
export const listedRowsMax = 20_000;
/** More records are not decoded whole just because the deciding attributes are still unknown. */
const wholeRecordsMax = 8;
/** The cost of fetching a row through an index, and of testing it. See `costs` in the planner. */
const hiddenRowCost = 20;
/** The further cost of testing a row by a query. */
const queriedRowCost = 100;
/** Testing this many index entries takes as long as fetching and testing a row. */
const entriesPerRow = 8;

export class VisibleRows {
  /** For the tables that the policy itself reads. */
  readonly nested: PolicyResults = newReadResults();
  readonly #verdicts = new Verdicts();
  #attributes: readonly AttributePath[] | undefined;
  #hasTested = false;
  #compiled: CompiledPolicy | undefined;
  /** Set by `prepare`. */
  #preparation: { pending: Promise<void> | undefined } | undefined;
  #compilationCost = Infinity;
  #lastTest: Promise<unknown> = Promise.resolve();
  /** The records that wait for the last test to end. They are then tested together. */
  #nextTest:
    | { readonly records: StoredRecord[]; readonly visible: Promise<ReadonlySet<StoredRecord>> }
    | undefined;
  #hiddenRows = 0;
  /** The hidden rows that were tested by their index entries. */
  #hiddenEntries = 0;
  #passedRows = 0;
  #queriedRows = 0;
  #candidates: Candidates | undefined;
  /** The value of `#wastedRows` at the last search for candidates. */
  #wastedAtSearch = 0;
  #listCost = 0;
  #list: Promise<ReadonlySet<Uuid> | undefined> | undefined;
  /** The result of `#list` if that is the policy's own, and so has no hidden row. */
  #listed: ReadonlySet<Uuid> | undefined;
  #filter: Promise<PolicyFilter | undefined> | undefined;

  filter(policy: ReadPolicy): Promise<PolicyFilter | undefined> {
    return (this.#filter ??= policy.asFilter());
  }

  /** Compiles the policy, if that is possible. */
  prepare(policy: ReadPolicy): Promise<void> | undefined {
    if (this.#preparation !== undefined) return this.#preparation.pending;
    const preparing = andThen(policy.compile(thresholds.compiledPolicyCostMax), (result) => {
      this.#preparation = { pending: undefined };
      if (thresholds.compiledPolicyCostMax > 0) this.#adopt(result);
    });
    if (!(preparing instanceof Promise)) return undefined;
    this.#preparation = { pending: preparing };
    return preparing;
  }

  #adopt(result: CompiledPolicy | number): void {
    if (typeof result === 'number') {
      this.#compilationCost = result;
      return;
    }
    // Verdicts and projected records rely on the attributes so far, so only their order may differ.
    const known = this.#attributes ?? result.attributes;
    const isKnown = ({ steps }: AttributePath): boolean =>
      known.some((path) => isDeepEqual(path.steps, steps));
    if (result.attributes.length < known.length || !result.attributes.every(isKnown)) return;
    this.#compiled = result;
    this.#attributes = known;
    this.#hasTested = true;
  }

  /** Set if the policy is simple enough, and compiling it was worth the cost. */
  get compiled(): CompiledPolicy | undefined {
    return this.#compiled;
  }

  /** Those on which the visibility of a row depends, once they are known. */
  get attributes(): readonly AttributePath[] | undefined {
    return this.#attributes;
  }

  /** Finds out the deciding attributes, if that is worth it for this many rows. */
  learnAttributes(rows: number, policy: ReadPolicy): Awaitable<unknown> {
    return rows > wholeRecordsMax ? this.mask([], policy) : this.prepare(policy);
  }

  /** Tells whether a record is visible. Returns undefined if that would take a query. */
  tryTest(record: StoredRecord): boolean | undefined {
    const verdict = this.#verdictOn(record);
    if (verdict !== undefined) this.#count(record, verdict);
    return verdict;
  }

  /** Counts hidden rows that a scan has skipped without testing them. */
  countSkipped(entries: number): void {
    this.#hiddenEntries += entries;
  }

  /**
   * Returns the candidates of a compiled policy, once the query has spent as much on hidden rows as it costs to find them.
   * That takes no query, and so is tried long before `list`.
   */
  candidates(policy: ReadPolicy): Candidates | undefined {
    if (this.#candidates !== undefined || this.#compiled === undefined) return this.#candidates;
    const wasted = this.#wastedRows;
    if (wasted < Math.max(thresholds.hiddenRowsMin / 4, 3 * this.#wastedAtSearch)) return undefined;
    const entriesMax = Math.min(2 * wasted * entriesPerRow, thresholds.programRowsMax);
    if (entriesMax < this.#expectedRows(policy)) return undefined;
    this.#wastedAtSearch = wasted;
    return this.findCandidates(policy, entriesMax);
  }

  /** Like `candidates`, for a scan that would otherwise have to ask the policy for all rows. */
  findCandidates(policy: ReadPolicy, entriesMax: number): Candidates | undefined {
    if (this.#candidates !== undefined || this.#compiled === undefined) return this.#candidates;
    this.#candidates = policy.tryFindCandidates(this.#compiled, entriesMax);
    if (this.#candidates !== undefined)
      this.#list = Promise.resolve(new Set(this.#candidates.keys()));
    return this.#candidates;
  }

  /** Whether a scan that cannot wait has to give way to one that can pause, and ask for the list. */
  mustPause(policy: ReadPolicy): boolean {
    const hidden = this.#hiddenRows + this.#hiddenEntries;
    return (
      hidden >= thresholds.programRowsMax ||
      (this.#candidates === undefined && this.#isListDue(policy))
    );
  }

  #count(record: StoredRecord, isVisible: boolean): void {
    if (isVisible) this.#passedRows++;
    else if (record instanceof ProjectedRecord) this.#hiddenEntries++;
    else this.#hiddenRows++;
  }

  /** Replaces the hidden records by undefined. */
  mask(records: Records, policy: ReadPolicy): Awaitable<(StoredRecord | undefined)[]> {
    const preparing = this.prepare(policy);
    if (preparing !== undefined) return preparing.then(() => this.mask(records, policy));
    const verdicts = records.map((record) => record !== undefined && this.#verdictOn(record));
    const open = records.filter((_, i): _ is StoredRecord => verdicts[i] === undefined);
    const masked = (visible?: ReadonlySet<StoredRecord>): (StoredRecord | undefined)[] =>
      records.map((record, i) => {
        if (record === undefined) return undefined;
        const isVisible = verdicts[i] ?? visible!.has(record);
        this.#count(record, isVisible);
        return isVisible ? record : undefined;
      });
    // The policy runs even without rows, so that its errors do not reveal whether there are any.
    return open.length === 0 && this.#hasTested
      ? masked()
      : this.#enqueue(open, policy).then(masked);
  }

  /**
   * Returns all visible rows, and perhaps others, once the query has spent as much on hidden ones as it costs to list the
   * others. A scan uses them to skip rows, and still masks those that remain. It may first compile the policy, if that has
   * become worth its cost.
   */
  list(policy: ReadPolicy): Promise<ReadonlySet<Uuid> | undefined> | undefined {
    if (this.#spent > this.#compilationCost && this.#attributes !== undefined) {
      this.#compilationCost = Infinity;
      return Promise.resolve(policy.compile(this.#spent)).then((result) => {
        this.#adopt(result);
        return this.list(policy);
      });
    }
    if (this.candidates(policy) !== undefined || !this.#isListDue(policy)) return this.#list;
    return (this.#list ??= policy.list(this.#spent).then((result) => {
      if (typeof result !== 'number') return (this.#listed = result);
      this.#listCost = result;
      this.#list = undefined;
      return undefined;
    }));
  }

  #isListDue(policy: ReadPolicy): boolean {
    const expected = this.#expectedRows(policy);
    return (
      this.#wastedRows >= thresholds.hiddenRowsMin &&
      expected <= listedRowsMax &&
      this.#spent >= Math.max(this.#listCost, expected * hiddenRowCost) &&
      !this.#verdicts.isVolatile &&
      this.#attributes !== undefined
    );
  }

  /** The visible rows, judging by those so far. The policy's own estimate is that of an average reader. */
  #expectedRows({ approximateCount }: ReadPolicy): number {
    const tested = this.#passedRows + this.#hiddenRows + this.#hiddenEntries;
    return (approximateCount * this.#passedRows) / tested;
  }

  /** The hidden rows, of which those that were not fetched count less. */
  get #wastedRows(): number {
    return this.#hiddenRows + this.#hiddenEntries / entriesPerRow;
  }

  get #spent(): number {
    const queriedInVain = Math.min(this.#queriedRows, this.#hiddenRows + this.#hiddenEntries);
    return this.#wastedRows * hiddenRowCost + queriedInVain * queriedRowCost;
  }

  #keyOf(record: StoredRecord): string | undefined {
    return this.#verdicts.keyOf(this.#attributes?.map((path) => record.read(path)));
  }

  #verdictOn(record: StoredRecord): boolean | undefined {
    if (this.#listed !== undefined) return this.#listed.has(record.uuid);
    const values = this.#attributes?.map((path) => record.read(path));
    if (values === undefined) return undefined;
    const key = this.#verdicts.keyOf(values);
    const known = this.#verdicts.get(key);
    if (known !== undefined) return known;
    const compiled = this.#compiled;
    const verdict = compiled?.test(
      compiled.attributes === this.#attributes
        ? values
        : compiled.attributes.map((path) => record.read(path)),
    );
    if (verdict !== undefined) this.#verdicts.set(key, verdict);
    return verdict;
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
      this.#verdicts.onVolatile,
    );
    this.#attributes = attributes;
    this.#hasTested = true;
    this.#queriedRows += lists.length;
    const others = this.#verdicts.isVolatile ? lists.flatMap((list) => list.splice(1)) : [];
    if (others.length > 0)
      for (const record of await this.#test(others, policy)) visible.add(record);
    for (const [i, list] of lists.entries()) {
      if (isVisible[i]!) for (const record of list) visible.add(record);
      this.#verdicts.set(this.#keyOf(list[0]!), isVisible[i]!);
    }
    return visible;
  }
}
