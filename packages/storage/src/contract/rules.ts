// The rules of a collection. They are listed once, and every writer applies the same list.
import { isThemisError, type ValueObject } from '@themisdb/base';
import type { CollectionInfo, SqlIndex, Catalog } from '@themisdb/catalog';
import type { Uuid } from '@themisdb/protocol';
import type { WriteOrigin, StoredRecord, Transaction } from './transaction.ts';

/** The kinds of rule, in the order in which a write passes them. */
export const ruleKinds = [
  /** Refuses all writes, as for a view. */
  'read only',
  /** Passes a row on to a partition. */
  'routing',
  /** Defaults that only an SQL session can compute, such as the calls of stored functions. */
  'session defaults',
  /** Defaults that are the next value of a sequence. */
  'sequences',
  /** Turns the names of SQL in `_from` and `_to` into those of the collections. */
  'edge ends',
  /** The declared columns, with their stored types and all other defaults. */
  'columns',
  /** The limits of SQL's types, such as the length of a `varchar`. */
  'types',
  'domains',
  'before triggers',
  'generated columns',
  'not null',
  /** CHECK constraints, which include the bounds of a partition. */
  'checks',
  /** Derives the `_key`. */
  'primary key',
  'json schema',
  'edge definitions',
  /** The checks and domains that call stored code. */
  'checks by code',
  'encryption',
  /** Keeps values unique across the keys of a rotation. */
  'key rotation',
  'edge removal',
  'exclusion constraints',
  'foreign keys',
  'after triggers',
  /** Logs each write as an event. */
  'publication',
] as const;

export type RuleKind = (typeof ruleKinds)[number];

export interface PrepareContext {
  readonly operation: 'insert' | 'replace' | 'update';
  readonly before?: ValueObject | undefined;
  /** The attributes that an update sets, if it has `WriteOptions.keepsGenerated`. */
  readonly assigned?: readonly string[] | undefined;
  /** Whether the values have their columns' SQL types already. Such a write may also change the primary key. */
  readonly isTyped?: boolean | undefined;
  /**
   * Whether the row has only some of its columns, among them `CollectionRules.reads`. The writer vouches for the others,
   * and for the `_key`. This needs `isTyped`, and the rules of `partialRuleKinds`.
   */
  readonly isPartial?: boolean | undefined;
  readonly origin?: WriteOrigin | undefined;
}

/** A row that a statement has written. Its later writes may have changed the row again. */
export interface WrittenRow {
  readonly collection: CollectionInfo;
  readonly before?: StoredRecord | undefined;
  readonly after?: StoredRecord | undefined;
}

/** Yields some rows in batches. It can be called again. */
export type RowBatches = () => AsyncIterable<readonly WrittenRow[]>;

/** The steps that a rule can take. Those of stored code have none, because the `CodeRunner` takes them. */
interface RuleSteps {
  /** Returns the partition for a row that has all its columns. @throws 23514 if there is none. */
  route?(row: ValueObject): CollectionInfo;
  /** Checks a row that an update is about to move to another partition. @throws 0A000 */
  mustBeMovable?(row: ValueObject, context: PrepareContext): void;
  /** Lists the omitted columns whose defaults must be awaited. Without a sequence, a session computes the value. */
  awaitedDefaults?(
    document: ValueObject,
  ): readonly { readonly column: string; readonly sequence?: CollectionInfo | undefined }[];
  /**
   * Encrypts attributes of a document that is about to be stored. Index entries are derived from the
   * result. Apart from using random numbers, this must be a pure function.
   */
  encrypt?(document: ValueObject, uuid: Uuid): ValueObject;
  /** Reverses `encrypt`, so that an update can be applied to the plaintext. */
  decrypt?(stored: ValueObject, uuid: Uuid): ValueObject;
  /** Returns the error for a row that violates a deferrable unique constraint. */
  duplicate?(constraint: SqlIndex, row: ValueObject): Error;
  /** Runs at the end of the statement. It reads related entities, serializably, and may write more. */
  afterWrite?(transaction: Transaction, row: WrittenRow): Promise<void>;
  /**
   * Does the work of `afterWrite` for many rows. Returns false, and has written nothing, if they must take it one by one.
   * `isExclusive` tells whether the tables that refer to theirs are locked.
   */
  tryAfterWrites?:
    | ((transaction: Transaction, rows: RowBatches, isExclusive: boolean) => Promise<boolean>)
    | undefined;
  /** Checks the foreign keys of many new rows at once. Returns those for which `afterWrite` must still run. */
  unconfirmed?<Row extends StoredRecord>(
    transaction: Transaction,
    rows: readonly Row[],
  ): Promise<readonly Row[]>;
}

export interface Rule extends RuleSteps {
  readonly kind: RuleKind;
  /** The attributes that `prepare` needs in a partial row. */
  readonly reads?: readonly string[];
  /** Whether `afterWrite` has anything to do for a row. Default: always. */
  concerns?(row: WrittenRow): boolean;
  /**
   * Validates or completes the result of the earlier rules; `given` is the input of the first. Apart from using the
   * time and random numbers, this must be a pure function. The rule `columns` returns a copy, which later ones may change.
   */
  prepare?(row: ValueObject, context: PrepareContext, given: ValueObject): ValueObject;
}

/** Lists the rules of a collection, in any order. It is called once for each version of the catalog. */
export type RulesFactory = (collection: CollectionInfo, catalog: Catalog) => readonly Rule[];

type Prepare = (document: ValueObject, context: PrepareContext) => ValueObject;

/** The rules of a collection, with the steps of each sort chained in their order. */
export interface CollectionRules extends RuleSteps {
  readonly kinds: readonly RuleKind[];
  readonly runsCode: boolean;
  readonly reads: readonly string[];
  concerns(row: WrittenRow): boolean;
  /** Applies the rules that precede the BEFORE triggers. */
  readonly complete: Prepare;
  /** Applies those and the following ones, up to encryption. */
  readonly prepare: Prepare;
}

const positionOf = ({ kind }: Rule): number => ruleKinds.indexOf(kind);
const codeKinds: readonly RuleKind[] = ['before triggers', 'checks by code', 'after triggers'];

/** Returns undefined for an empty list. */
export function compileRules(list: readonly Rule[]): CollectionRules | undefined {
  if (list.length === 0) return undefined;
  const rules = list.toSorted((a, b) => positionOf(a) - positionOf(b));
  const kinds = rules.map(({ kind }) => kind);
  const afterWrites = rules.flatMap(({ afterWrite }) => afterWrite ?? []);
  return {
    ...rules.reduce<RuleSteps>((steps, rule) => Object.assign(steps, rule), {}),
    ...(afterWrites.length > 1 && {
      tryAfterWrites: undefined,
      async afterWrite(transaction, row) {
        for (const step of afterWrites) await step(transaction, row);
      },
    }),
    kinds,
    reads: [...new Set(rules.flatMap(({ reads = [] }) => reads))],
    concerns(row) {
      for (const rule of rules)
        if (rule.afterWrite !== undefined && (rule.concerns?.(row) ?? true)) return true;
      return false;
    },
    runsCode: kinds.some((kind) => codeKinds.includes(kind)),
    complete: chain(
      rules.filter((rule) => positionOf(rule) < ruleKinds.indexOf('before triggers')),
    ),
    prepare: chain(rules),
  };
}

function chain(rules: readonly Rule[]): Prepare {
  const steps = rules.flatMap(({ prepare }) => prepare ?? []);
  return (given, context) => {
    let row = given;
    for (let i = 0; i < steps.length; i++) row = steps[i]!(row, context, given);
    return row;
  };
}

/** The test of every fast writer: it names the rules that it implements, and so declines a kind that is added later. */
export function hasOnly(
  rules: CollectionRules | undefined,
  implemented: readonly RuleKind[],
): boolean {
  if (rules === undefined) return true;
  for (const kind of rules.kinds) if (!implemented.includes(kind)) return false;
  return true;
}

/** The rules that neither read nor write other rows. */
export const rowRuleKinds: readonly RuleKind[] = [
  'sequences',
  'edge ends',
  'columns',
  'types',
  'generated columns',
  'domains',
  'not null',
  'checks',
  'primary key',
  'json schema',
  'edge definitions',
  'encryption',
];

/** The rules that can do without the whole row. See `PrepareContext.isPartial`. */
export const partialRuleKinds: readonly RuleKind[] = [
  'session defaults',
  'sequences',
  'edge ends',
  'columns',
  'types',
  'domains',
  'not null',
  'checks',
  'primary key',
  'edge removal',
  'foreign keys',
  'publication',
];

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

const loadKinds: readonly RuleKind[] = [
  ...rowRuleKinds,
  'key rotation',
  'edge removal',
  'foreign keys',
];
const batchKinds: readonly RuleKind[] = [...loadKinds, 'publication'];

/**
 * Whether all rows of an insert can be computed before the first is written, as a batch or a load does.
 * @param hasDefaults Whether the caller supplies the defaults that need a session.
 */
export function allowsBatches(rules: CollectionRules | undefined, hasDefaults = false): boolean {
  return hasOnly(rules, hasDefaults ? [...batchKinds, 'session defaults'] : batchKinds);
}

/** A load is a batch that bypasses the write buffer, where events are recorded. */
export function allowsLoads(rules: CollectionRules | undefined, hasDefaults = false): boolean {
  return hasOnly(rules, hasDefaults ? [...loadKinds, 'session defaults'] : loadKinds);
}

const changeKinds: readonly RuleKind[] = [
  'session defaults',
  'sequences',
  'edge ends',
  'columns',
  'types',
  'generated columns',
  'domains',
  'not null',
  'checks',
  'primary key',
  'json schema',
  'edge removal',
  'foreign keys',
];

/** Whether the rows of an update or a removal can be written in any order, and past the write buffer. */
export function allowsChanges(rules: CollectionRules): boolean {
  return hasOnly(rules, changeKinds);
}
