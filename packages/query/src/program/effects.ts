// The part of a program that has effects: volatile calls, writes, and the expressions that use their results. It runs once,
// after the reads have succeeded, so a value of a sequence or a volatile default is drawn once. It waits where it has to.
import {
  type Awaitable,
  type Task,
  type Value,
  andThen,
  appended,
  assert,
  awaited,
  isArray,
  perform,
} from '@themisdb/base';
import { type Evaluate, type Row, compileCode, truthy, identityKey } from '@themisdb/expression';
import {
  type Effects,
  type Expression,
  type Pipeline,
  type PlanNode,
  type ScanNode,
  type UpsertNode,
  eachNode,
  type LetNode,
} from '@themisdb/planner';
import { codeCallerOf } from '../exec/let.ts';
import { resultsOf } from '../exec/remembered-results.ts';
import { type Execution, addCounts } from '../exec/operator.ts';
import {
  type ModifyDeps,
  insertBatch,
  insertsTogether,
  modifyDepsOf,
  modifyRow,
} from '../exec/writes/modify.ts';
import { type FirstResult, upsertDepsOf, upsertRow } from '../exec/writes/upsert.ts';
import { Attempt } from './attempt.ts';
import { type Compiler, unsupported } from './compiler.ts';
import { compilePipeline } from './stages.ts';

/** Takes all rows through one plan node, and returns those that go on. It owns the array and its rows. */
export type Step = (rows: Row[], run: Execution) => Awaitable<Row[]>;

/** Takes one row through a plan node. Returns undefined if the row ends there. */
type RowStep = (row: Row, run: Execution) => Awaitable<Row | undefined>;

/** Whether a node can belong to the effects. These are the nodes that treat each row on its own. */
export function canBeStep(node: PlanNode): boolean {
  if (node.type === 'return') return !node.distinct;
  return (
    node.type === 'let' ||
    node.type === 'filter' ||
    node.type === 'modify' ||
    node.type === 'upsert'
  );
}

/** Whether a step reads tables: an upsert, or a call of stored code. */
export function readsTables(node: PlanNode): boolean {
  return node.type === 'upsert' || (node.type === 'let' && node.through !== undefined);
}

/** Compiles nodes that pass `canBeStep`. */
export function compileSteps(
  nodes: Pipeline,
  effects: Effects,
  compiler: Compiler,
): { readonly steps: readonly Step[]; readonly result: number | undefined } {
  const { layout } = compiler;
  const compile = (expression: Expression): Evaluate => compileCode(expression, layout).run;
  let result: number | undefined;
  const steps = nodes.map((node): Step => {
    switch (node.type) {
      case 'filter':
        return eachRow(filtering(compile(node.condition)));
      case 'let':
        return eachRow(
          node.through === undefined
            ? assigning(compile(node.value), layout.declare(node.variable), node.awaits === true)
            : calling(compile(node.value), layout.declare(node.variable), node),
        );
      case 'return':
        return eachRow(assigning(compile(node.value), (result = layout.allocate()), false));
      case 'modify':
        return compileModify(modifyDepsOf(node, effects, layout));
      default:
        return compileUpsert(node as UpsertNode, effects, compiler);
    }
  });
  return { steps, result };
}

/** Takes all rows through one step after another. */
export function* runSteps(steps: readonly Step[], rows: Row[], run: Execution): Task<Row[]> {
  let left = rows;
  for (let i = 0; i < steps.length && left.length > 0; i++) {
    const stepping = steps[i]!(left, run);
    left = stepping instanceof Promise ? yield* awaited(stepping) : stepping;
  }
  return left;
}

function eachRow(step: RowStep): Step {
  return (rows, run) =>
    rows.length === 1
      ? andThen(step(rows[0]!, run), keptIf, rows)
      : perform(stepRows(step, rows, run));
}

const keptIf = (row: Row | undefined, rows: Row[]): Row[] => (row === undefined ? [] : rows);

function* stepRows(step: RowStep, rows: readonly Row[], run: Execution): Task<Row[]> {
  const out: Row[] = [];
  for (const row of rows) {
    const stepping = step(row, run);
    if ((stepping instanceof Promise ? yield* awaited(stepping) : stepping) !== undefined)
      out.push(row);
    if (endRow(run)) yield run.pause();
  }
  return out;
}

/** Charges the values that one of several rows has computed. Returns whether the query must pause. */
function endRow(run: Execution): boolean {
  const computed = run.memory.takeTransient();
  run.returnedBytes += computed;
  run.memory.charge(computed);
  return run.checkpoint();
}

function assigning(value: Evaluate, register: number, awaits: boolean): RowStep {
  return (row, run) =>
    andThen(awaits ? value(row, run.context) : run.evaluateFor(value, row), stored, row, register);
}

function calling(value: Evaluate, register: number, node: LetNode): RowStep {
  const call = (given: Value, run: Execution): Awaitable<Value> => {
    if (given === null) return null;
    const remembered = resultsOf(node, run);
    const caller = codeCallerOf(run, remembered);
    const key = remembered && identityKey(given as Value[]);
    if (key === undefined) return node.through!(given, run.transaction, caller);
    remembered!.enter(run.transaction.code.environmentOf(caller));
    const known = remembered!.get(key);
    if (known !== undefined) return known;
    return andThen(node.through!(given, run.transaction, caller), (result) => {
      remembered!.set(key, result);
      return result;
    });
  };
  return (row, run) =>
    andThen(andThen(run.evaluateFor(value, row), call, run), stored, row, register);
}

function stored(value: Value, row: Row, register: number): Row {
  row[register] = value;
  return row;
}

function filtering(condition: Evaluate): RowStep {
  const keep = (passes: Value, row: Row, run: Execution): Row | undefined => {
    if (truthy(passes)) return row;
    run.counters.filtered++;
    return undefined;
  };
  return (row, run) => andThen(run.evaluateFor(condition, row), keep, row, run);
}

function compileModify(deps: ModifyDeps): Step {
  if (deps.collection.model === 'timeseries') unsupported('a time series');
  // The keys of several new rows are looked up together.
  return (rows, run) =>
    perform(
      rows.length > 1 && insertsTogether(deps, run)
        ? insertTogether(rows, deps, run)
        : writeEach(modifyRow, rows, deps, run),
    );
}

function* insertTogether(rows: Row[], deps: ModifyDeps, run: Execution): Task<Row[]> {
  yield* awaited(run.writer(deps.collection).makeRoom());
  return yield* awaited(insertBatch(rows, deps, run));
}

function* writeEach<Deps extends Pick<ModifyDeps, 'collection'>>(
  write: (row: Row, deps: Deps, run: Execution) => Task<Row | undefined>,
  rows: readonly Row[],
  deps: Deps,
  run: Execution,
): Task<Row[]> {
  let out: Row[] = [];
  for (let i = 0; i < rows.length; i++) {
    const row = rows[i]!;
    const spilling = run.writer(deps.collection).makeRoom();
    if (spilling !== undefined) yield spilling;
    if ((yield* write(row, deps, run)) !== undefined) out = appended(out, row);
    if (rows.length > 1 && endRow(run)) yield run.pause();
  }
  return out;
}

/** The search of an upsert must see the rows before it, so it cannot be abandoned. It may therefore only look up keys. */
function compileUpsert(node: UpsertNode, effects: Effects, compiler: Compiler): Step {
  const isShort = (each: PlanNode): boolean =>
    each.type === 'scan'
      ? findsOneRow(each)
      : !['enumerate', 'function-scan', 'traversal'].includes(each.type) &&
        (each.type !== 'count' || each.words.length === 0);
  if (
    node.options.isStatement !== true ||
    !eachNode([...node.search, ...node.modify]).every(isShort)
  )
    unsupported('an upsert that searches without a unique key');
  const deps = upsertDepsOf(node, effects, compiler.layout, (nodes) =>
    compileFirstResult(nodes, compiler),
  );
  return (rows, run) => perform(writeEach(upsertRow, rows, deps, run));
}

export function findsOneRow({ access }: ScanNode): boolean {
  if (access.type === 'primary') return !access.many;
  return (
    access.type === 'index' &&
    access.ranges.every(
      ({ index, equal }) =>
        index.unique && equal.length === index.paths.length && equal.every(({ many }) => !many),
    )
  );
}

function compileFirstResult(nodes: Pipeline, compiler: Compiler): FirstResult {
  const { link, result } = compilePipeline(nodes, compiler);
  const stage = link((row, attempt) => attempt.out.push(row[result!]) > 0);
  return (row, run) => {
    const attempt = attemptWithin(run, Infinity);
    return andThen(attempt.run<Value>(stage, row), (values) => {
      assert(isArray(values), 'reads without a budget are not abandoned');
      addCounts(run.counters, attempt.counters);
      return values[0];
    });
  };
}

/** Returns an attempt for reads that follow an effect. @param rowsMax See `AttemptSettings`. */
export function attemptWithin(run: Execution, rowsMax: number): Attempt {
  const { namespace, user, hasTokenLimits, session, nowMs } = run.pausable;
  return new Attempt(run.transaction, {
    namespace,
    user,
    hasTokenLimits,
    session,
    nowMs,
    random: run.random,
    memoryLimit: run.memory.limit,
    rowsMax,
  });
}
