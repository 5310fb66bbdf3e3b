/**
 * A short statement as a program: the executor that the engine tries before the operators.
 *
 * The operators pull batches through asynchronous generators, which pays off for many rows. For a few, setting them up costs
 * more than the work. A program is a tree of closures that is built once for its plan, and has two phases:
 *
 * 1. The reads (`stages.ts`, `scans.ts`). They are one synchronous call that has no effect, so they can be repeated after a
 *    miss, and abandoned. See `Attempt`.
 * 2. The effects (`effects.ts`), if there are any. They take the rows of the reads, run once, and use the same writer as the
 *    operators. The transaction then locks the rows, and repeats the whole statement if one of them has changed.
 *
 * The two phases form a pass (`pass.ts`). A statement that reads the result of a write in WITH, or of a call of stored code,
 * has several passes (`parts.ts`, `later-passes.ts`).
 *
 * Both executors read through the same transaction, which decides about snapshots, shards, privileges and policies. They
 * share plans, expressions and aggregates, and each is the other's oracle in tests.
 *
 * Invariants:
 * G1. Nothing has an effect before the reads have succeeded, except that a statement by key locks its row first.
 * G2. A pass whose effects have begun is never abandoned, and the operators never repeat it.
 */

import {
  type Awaitable,
  type Task,
  type Value,
  andThen,
  noItems,
  thresholds,
} from '@themisdb/base';
import type { CollectionInfo } from '@themisdb/catalog';
import { type Evaluate, type Row, compileCode, isMovable } from '@themisdb/expression';
import {
  type Effects,
  type Expression,
  type Params,
  type Plan,
  type PrimaryAccess,
  type Statistics,
  eachNode,
  statementByKey,
  type PlanNode,
} from '@themisdb/planner';
import type { LockIntent, Transaction } from '@themisdb/storage';
import { testOf } from '../exec/filter.ts';
import { Layout, ParameterRegisters } from '../exec/layout.ts';
import { type Schema, lowerRest } from '../exec/lower.ts';
import type { Execution } from '../exec/operator.ts';
import { uuidOf } from '../exec/scans/primary-scan.ts';
import type { Abandonment, Attempt, Stage } from './attempt.ts';
import { type Compiler, Unsupported, unsupported } from './compiler.ts';
import { canBeStep, findsOneRow, readsTables } from './effects.ts';
import { type EarlyPass, type PassReads, type Passes, runPasses } from './later-passes.ts';
import { isWriteInWith, passesOf } from './parts.ts';
import { Pass } from './pass.ts';
import { callsRoutine } from './stages.ts';

/** After a program was too large for its budget, the operators get up to this many executions before it is tried again. */
const skippedMax = 64;
/** Each pass has a budget of its own, so their number limits the memory of a program. */
const passesMax = 16;

export interface ProgramSchema {
  readonly schema: Schema;
  readonly effects: Effects;
  readonly statistics: Pick<Statistics, 'approximateCount'>;
}

/** Returns the program of a plan, or what the plan needs that programs lack. @throws The errors of the expression compiler. */
export function compileProgram(plan: Plan, schema: ProgramSchema): Program | Unsupported {
  try {
    return new Program(plan, schema);
  } catch (error) {
    if (error instanceof Unsupported) return error;
    throw error;
  }
}

export class Program {
  /** Set if the statement writes or locks one row by its key. */
  readonly lock: LockIntent | undefined;
  /** Without effects, `read` returns the results. */
  readonly hasEffects: boolean;
  /** Whether it has at most one row and no effect, so that a client that may stop early still needs all of its work. */
  readonly readsOneRow: boolean;
  /** Whether the effects read tables, and so need a snapshot of the transaction's writes. */
  readonly readsInEffects: boolean;
  /** Whether `finishPasses` takes the place of `finish`. */
  readonly hasSeveralPasses: boolean;
  /** The tables whose rows policies hide from a query that only reads. */
  readonly tablesWithPolicies: readonly CollectionInfo[];
  readonly #parameters: ParameterRegisters;
  readonly #reads: Stage;
  readonly #passes: Passes;
  readonly #lockedKey:
    | { readonly table: CollectionInfo; readonly key: Evaluate; readonly scan: PrimaryAccess }
    | undefined;
  /** The executions that the operators still get, and the number that they get after the next abandonment. */
  #skips = 0;
  #penalty = 0;

  constructor(plan: Plan, { schema, effects, statistics }: ProgramSchema) {
    const { early, last } = passesOf(plan.root);
    if (early.length >= passesMax) unsupported('many reads after effects');
    const parts = [...early.map(({ part }) => part), ...last];
    const root = parts.flatMap((part) => [...part.reads, ...part.effects]);
    if (effects.writes.some((node) => !root.includes(node))) unsupported('a write in a subquery');
    const layout = new Layout();
    const pure = (expression: Expression): Evaluate =>
      // The test for SKIP LOCKED is volatile, but has no effect.
      isMovable(expression) || callsRoutine(expression, 'is_row_available')
        ? compileCode(expression, layout).run
        : unsupported('a volatile call before a read');
    const compiler: Compiler = {
      layout,
      pure,
      test: (conditions) => testOf(conditions.map((condition) => ({ value: pure(condition) }))),
      isSmall: (table) => statistics.approximateCount(table) <= thresholds.programScanRowsMax,
      mayBeSmall: (table) => !plan.modifies && hasIndexedPolicy(table, plan),
    };
    this.#parameters = new ParameterRegisters(plan.parameters, layout);

    this.tablesWithPolicies = plan.modifies ? noItems : scannedUnderPolicies(plan);

    const byKey = parts.length === 1 ? statementByKey(root) : undefined;
    const access = byKey?.scan?.access;
    this.lock = byKey;
    this.hasSeveralPasses = early.length > 0;
    this.readsInEffects = this.hasSeveralPasses || effects.runsCode || root.some(readsTables);
    // Stored code would read the newest version of the locked row beside the snapshot's versions of the others.
    if (access?.type === 'primary' && !this.readsInEffects)
      this.#lockedKey = { table: byKey!.scan!.collection, key: pure(access.value), scan: access };

    this.hasEffects = parts.some((part) => part.effects.length > 0);
    this.readsOneRow = !this.hasEffects && root.reduce(leavesOneRow, true);

    const known = plan.parameters.map((name) => `@${name}`);
    this.#passes = {
      early: early.map(({ node, part, rest }): EarlyPass => {
        const pass = new Pass([part], effects, compiler);
        known.push(node.variable);
        const inputs = new Map(known.map((name) => [name, layout.declare(name)]));
        let operators: EarlyPass['openRest'] | undefined;
        return {
          pass,
          register: layout.declare(node.variable),
          spooledBy: isWriteInWith(node) ? node.id : undefined,
          openRest: (row, run) =>
            (operators ??= lowerRest(rest, inputs, schema, effects))(row, run),
        };
      }),
      last: new Pass(last, effects, compiler),
      materialized: this.hasSeveralPasses ? materializedIn(root) : [],
    };
    this.#reads = (this.#passes.early[0]?.pass ?? this.#passes.last).reads;
  }

  /** Whether the next execution should try the program. Call it once for each. */
  takesTurn(): boolean {
    if (this.#skips === 0) return thresholds.programRowsMax > 0;
    this.#skips--;
    return false;
  }

  /** Runs the reads. Returns the results, or the rows for `finish`. */
  read(
    attempt: Attempt,
    transaction: Transaction,
    params: Params,
  ): Awaitable<Value[] | Abandonment> {
    const row = this.#parameters.firstRow(params);
    const locking = this.#lockedKey && this.#lockFirst(row, attempt, transaction);
    const reading =
      locking instanceof Promise
        ? locking.then(() => attempt.run<Value>(this.#reads, row))
        : attempt.run<Value>(this.#reads, row);
    return andThen(reading, this.#endReads);
  }

  /** The lock comes with the newest version of the row. That saves a round trip, and the repetition after a wait. */
  #lockFirst(row: Row, attempt: Attempt, transaction: Transaction): Awaitable<void> {
    const { table, key, scan } = this.#lockedKey!;
    const value = attempt.tryEvaluate(key, row);
    if (value === undefined) return undefined;
    const writer = transaction.writer(table);
    const uuid = uuidOf({ collection: table, attribute: scan.attribute }, value, writer);
    return uuid && writer.lockAndFetch(uuid, this.lock!);
  }

  readonly #endReads = (rows: Value[] | Abandonment): Value[] | Abandonment => {
    if (rows === 'too many rows') this.noteTooLarge();
    else if (this.#penalty > 0) this.#penalty--;
    return rows;
  };

  /** A statement that is often large gets the operators at once. */
  noteTooLarge(): void {
    this.#skips = this.#penalty;
    this.#penalty = Math.min(skippedMax, 2 * this.#penalty + 3);
  }

  /** Runs the effects on the rows of `read`, and returns the results. */
  finish(rows: Value[], run: Execution): Task<Value[]> {
    return this.#passes.last.finish(rows, run);
  }

  /** Runs everything after `read`. @param onAbandoned Called if the operators take over. */
  finishPasses(
    first: PassReads,
    params: Params,
    run: Execution,
    onAbandoned: (reason: Abandonment) => void,
  ): AsyncIterable<Value[]> {
    return runPasses(this.#passes, first, this.#parameters.firstRow(params), run, (reason) => {
      if (reason === 'too many rows') this.noteTooLarge();
      onAbandoned(reason);
    });
  }
}

function scannedUnderPolicies({ root, policyWork }: Plan): CollectionInfo[] {
  if (policyWork === undefined) return [];
  const scanned = eachNode(root).flatMap((node) => {
    if (node.type === 'traversal') return node.graph.edges.map(({ collection }) => collection);
    return node.type === 'scan' ? node.collection : [];
  });
  return [...new Set(scanned)].filter(({ id }) => policyWork.has(id));
}

function hasIndexedPolicy({ id, indexes }: CollectionInfo, plan: Plan): boolean {
  const columns = plan.policyWork?.get(id) === 'call' ? [] : (plan.policyColumns?.get(id) ?? []);
  return indexes.some(({ fields }) => columns.includes(fields[0]!));
}

function materializedIn(nodes: readonly PlanNode[]): number[] {
  return eachNode(nodes)
    .filter((node) => node.type === 'subquery' && node.isSpooled === true)
    .map(({ id }) => id);
}

/** Whether at most one row leaves a node. @param isOne Whether at most one row enters it. */
function leavesOneRow(isOne: boolean, node: PlanNode): boolean {
  switch (node.type) {
    case 'scan':
      return isOne && findsOneRow(node);
    case 'collect':
      return isOne || node.groups.length === 0;
    case 'limit':
      return isOne || (node.count.type === 'Number' && node.count.value === 1);
    default:
      return isOne && (canBeStep(node) || ['count', 'sort', 'subquery'].includes(node.type));
  }
}
