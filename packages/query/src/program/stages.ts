// The reading part of a program: each plan node becomes a closure that pushes one row of registers to the next.
//
// A stage that keeps state between its rows, such as a sort, has it in variables of its closure. That is safe because an
// attempt is synchronous and no stage calls itself. The stage must clear them when it ends, also after an error.
import { type Value, assert, compareValues, isArray, noItems } from '@themisdb/base';
import {
  type Accumulator,
  type Call,
  type Evaluate,
  type Row,
  type ValueKey,
  compileCode,
  compileSetCall,
  evaluateAll,
  identityKey,
  integersBetween,
  isMovable,
  keyOf,
  truthy,
  valueBytes,
} from '@themisdb/expression';
import {
  type CollectNode,
  type CountNode,
  type DerivedNode,
  type EnumerateNode,
  type Expression,
  type JoinNode,
  type LetNode,
  type MaterializeNode,
  type Pipeline,
  type PlanNode,
  type ReturnNode,
  type SortNode,
  type SubqueryNode,
} from '@themisdb/planner';
import type { StoredRecord } from '@themisdb/storage';
import type { Recursion } from '../exec/derived.ts';
import { mustBeArray } from '../exec/enumerate.ts';
import { aggregatesOf, mustAggregate } from '../exec/grouping/aggregate-code.ts';
import { asLimit } from '../exec/limit.ts';
import { recordOf } from '../exec/scans/lower-scan.ts';
import { deferredUuid } from '../exec/scans/materialize.ts';
import { type Attempt, type Stage, missing } from './attempt.ts';
import { type Compiler, type Link, unsupported } from './compiler.ts';
import { compileScan, hashed, keyOfRow } from './scans.ts';
import { compileWordCount } from './searches.ts';
import { compileTraversal } from './traversal.ts';
import { compileWindow } from './windows.ts';

/** The stages of a pipeline, and the register that its RETURN fills. */
export interface CompiledPipeline {
  readonly link: Link;
  readonly result: number | undefined;
}

export function compilePipeline(nodes: Pipeline, compiler: Compiler): CompiledPipeline {
  let link: Link = (next) => next;
  let result: number | undefined;
  for (const node of nodes) {
    if (node.type !== 'return') link = compileNode(node, link, compiler);
    else {
      const value = compiler.pure(node.value);
      result = compiler.layout.allocate();
      link = followedBy(link, assigning(result, value));
      if (node.distinct) link = distinct(link, result);
    }
  }
  return { link, result };
}

const followedBy =
  (input: Link, own: Link): Link =>
  (next) =>
    input(own(next));

/** This lists the nodes that a program can read with. */
function compileNode(node: Exclude<PlanNode, ReturnNode>, input: Link, compiler: Compiler): Link {
  switch (node.type) {
    case 'scan': {
      const scan = followedBy(input, compileScan(node, compiler));
      return node.limit === undefined ? scan : limited(scan, undefined, compiler.pure(node.limit));
    }
    case 'filter':
      return followedBy(input, compileFilter(node.condition, compiler));
    case 'let':
      return followedBy(input, compileLet(node, compiler));
    case 'enumerate':
      return followedBy(input, compileEnumerate(node, compiler));
    case 'function-scan':
      return followedBy(input, compileFunctionScan(node, compiler));
    case 'materialize':
      return followedBy(input, compileMaterialize(node, compiler));
    case 'count':
      return followedBy(
        input,
        (node.words.length > 0 ? compileWordCount : compileCount)(node, compiler),
      );
    case 'traversal':
      return followedBy(input, compileTraversal(node, compiler));
    case 'subquery':
      return followedBy(input, compileSubquery(node, compiler));
    case 'derived':
      return followedBy(input, compileDerived(node, compiler));
    case 'join':
      return followedBy(input, compileJoin(node, compiler));
    case 'limit':
      if (node.fullCount) unsupported('a full count');
      return limited(input, node.offset && compiler.pure(node.offset), compiler.pure(node.count));
    case 'sort':
      return compileSort(node, input, compiler);
    case 'collect':
      return compileCollect(node, input, compiler);
    case 'analytic':
      return compileWindow(node, input, compiler);
    default:
      return unsupported(unsupportedNodes[node.type]);
  }
}

const unsupportedNodes = {
  gather: 'a part that runs on the shards',
  'path-search': 'a path search',
  analysis: 'a graph analysis',
  lookup: 'DOCUMENT()',
  window: 'a window',
  modify: 'a read after a write',
  upsert: 'a read after a write',
};

function assigning(register: number, value: Evaluate): Link {
  return (next) => (row, attempt) => {
    row[register] = value(row, attempt.context);
    return next(row, attempt);
  };
}

function compileFilter(condition: Expression, compiler: Compiler): Link {
  const value = compiler.pure(condition);
  return (next) => (row, attempt) => {
    if (truthy(value(row, attempt.context))) return next(row, attempt);
    attempt.counters.filtered++;
    return false;
  };
}

function compileLet({ variable, value, awaits, through }: LetNode, compiler: Compiler): Link {
  if (through !== undefined) unsupported('a call of stored code');
  if (callsRoutine(value, 'lock_row')) {
    const lock = compileCode(value, compiler.layout).run;
    const register = compiler.layout.declare(variable);
    return (next) => (row, attempt) => {
      const locked = row.slice();
      (attempt.deferred ??= []).push(() => lock(locked, attempt.context));
      row[register] = true;
      return next(row, attempt);
    };
  }
  if (awaits === true) unsupported('a volatile call before a read');
  const evaluate = compiler.pure(value);
  return assigning(compiler.layout.declare(variable), evaluate);
}

/** Whether an expression is a call of one of the functions for FOR UPDATE. See bind-locking.ts. */
export function callsRoutine(
  expression: Expression,
  name: 'lock_row' | 'is_row_available',
): boolean {
  return (
    expression.type === 'Call' &&
    expression.routine.signature.name === name &&
    expression.arguments.every(isMovable)
  );
}

function compileEnumerate({ list, variable, isSpooled }: EnumerateNode, compiler: Compiler): Link {
  const bounds =
    list.type === 'Range'
      ? { from: compiler.pure(list.from), to: compiler.pure(list.to) }
      : undefined;
  const value = bounds === undefined ? compiler.pure(list) : undefined;
  const register = compiler.layout.declare(variable);
  return (next) => (row, attempt) => {
    const { context } = attempt;
    const given = value?.(row, context);
    if (isSpooled === true && !isArray(given)) attempt.abandon();
    const items =
      bounds === undefined
        ? mustBeArray(given!)
        : integersBetween(bounds.from(row, context), bounds.to(row, context));
    for (let i = 0; i < items.length; i++) {
      row[register] = items.at(i)!;
      // The rows that an earlier pass has written are not bounded by a budget.
      attempt.spend(isSpooled === true ? valueBytes(row[register]) : 0);
      if (next(row, attempt)) return true;
    }
    return false;
  };
}

/** A function that ends before the others contributes nulls. The last field of a row is its number. */
function compileFunctionScan(
  { calls, variable }: Extract<PlanNode, { type: 'function-scan' }>,
  compiler: Compiler,
): Link {
  if (!calls.every(isMovable)) unsupported('a volatile call before a read');
  const sets = calls.map((call) =>
    compileSetCall(call as Call, (operand) => compiler.pure(operand)),
  );
  const register = compiler.layout.declare(variable);
  return (next) => (row, attempt) => {
    const iterators = sets.map((set) => (set(row, attempt.context) ?? noItems)[Symbol.iterator]());
    for (let number = 1; ; number++) {
      const steps = iterators.map((each) => each.next());
      if (steps.every(({ done }) => done === true)) return false;
      const fields = steps.map((step): Value => (step.done === true ? null : step.value));
      attempt.spend(valueBytes(fields));
      row[register] = [...fields, number];
      if (next(row, attempt)) return true;
    }
  };
}

function compileMaterialize({ variable, collection }: MaterializeNode, { layout }: Compiler): Link {
  const record = layout.declare(recordOf(variable));
  const document = layout.declare(variable);
  if (collection === undefined)
    return assigning(document, (row) => (row[record] as unknown as StoredRecord).document());
  return (next) => (row, attempt) => {
    const fetched = attempt.record(collection, deferredUuid(row[record]!));
    if (fetched === undefined) return false;
    attempt.counters.documentLookups++;
    attempt.chargeTransient(fetched.byteLength);
    row[document] = fetched.document();
    return next(row, attempt);
  };
}

function compileCount({ id, collection, variable }: CountNode, { layout }: Compiler): Link {
  if (collection.model === 'timeseries') unsupported('a time series');
  const register = layout.declare(variable);
  return (next) => (row, attempt) => {
    const known = attempt.fetched<{ count: number }>(id);
    if (known === undefined) {
      const reader = attempt.reader(collection);
      attempt.fetch(id, async () => ({ count: await reader.count() }));
    }
    if (known === undefined || known === missing) return true;
    row[register] = known.count;
    return next(row, attempt);
  };
}

/** Returns a function that gives all results of a pipeline for one outer row. */
function compileResults(
  nodes: Pipeline,
  compiler: Compiler,
): (row: Row, attempt: Attempt) => Value[] {
  const { link, result } = compilePipeline(nodes, compiler);
  let values: Value[] = [];
  const body = link((row) => {
    if (result !== undefined) values.push(row[result]!);
    return false;
  });
  return (row, attempt) => {
    try {
      body(row, attempt);
      return values;
    } finally {
      values = [];
    }
  };
}

function compileSubquery(
  { id, variable, body, when, once, determinedBy }: SubqueryNode,
  compiler: Compiler,
): Link {
  const results = compileResults(body, compiler);
  const register = compiler.layout.declare(variable);
  const test = when && compiler.test([when]);
  const inputs = determinedBy?.map((each) => compiler.pure(each));
  return (next) => (row, attempt) => {
    const { misses, context } = attempt;
    if (test !== undefined && !test(row, context)) row[register] = noItems;
    else {
      // Rows with the same key share the result.
      const key = once
        ? id
        : inputs && identityKey([id, ...inputs.map((input) => input(row, context))]);
      const known = key === undefined ? undefined : (attempt.shared?.get(key) as Value | undefined);
      const values = known ?? results(row, attempt);
      // A result that lacks rows would lead the later stages to reads that the statement does not need.
      if (attempt.misses > misses) return once;
      if (key !== undefined) (attempt.shared ??= new Map()).set(key, values);
      row[register] = values;
    }
    return next(row, attempt);
  };
}

function compileDerived(
  { id, variable, bodies, keys, recursion }: DerivedNode,
  compiler: Compiler,
): Link {
  const register = compiler.layout.declare(variable);
  const working = recursion && compiler.layout.declare(recursion.working);
  const pipelines = bodies.map((body) => compilePipeline(body, compiler));
  const union: Link = (next) => {
    const stages = pipelines.map(({ link, result }) =>
      link((row, attempt) => {
        if (result === undefined) return false;
        row[register] = row[result]!;
        return next(row, attempt);
      }),
    );
    return stages.length === 1
      ? stages[0]!
      : (row, attempt) => stages.some((stage) => stage(row, attempt));
  };
  const key = recursion?.key && compiler.pure(recursion.key);
  const results = working === undefined ? union : recursive(pipelines, { register, working, key });
  if (keys === undefined) return results;
  const innerKeys = keys.map(({ inner }) => compiler.pure(inner));
  const outerKeys = keys.map(({ outer }) => compiler.pure(outer));
  const matches = hashed(
    id,
    outerKeys,
    (outer, attempt, add: (key: ValueKey, value: Value) => void) =>
      results((row) => {
        add(keyOfRow(innerKeys, row, attempt), row[register]!);
        return false;
      })(outer, attempt),
  );
  return (next) => {
    const visit = (value: Value, row: Row, attempt: Attempt): boolean => {
      row[register] = value;
      return next(row, attempt);
    };
    return (row, attempt) => matches(row, attempt, visit);
  };
}

/** Runs the second pipeline on the results of the last round, until a round has none. See `recursiveSource`. */
function recursive(
  pipelines: readonly CompiledPipeline[],
  { register, working, key }: Pick<Recursion, 'register' | 'working' | 'key'>,
): Link {
  return (next) => {
    const seen = new Set<ValueKey>();
    let found: Value[] = [];
    let isStopped = false;
    const [initial, step] = pipelines.map(({ link, result }) =>
      link((row, attempt) => {
        const { size } = seen;
        row[register] = row[result!]!;
        if (key && seen.add(keyOf(key(row, attempt.context), attempt.context)).size === size)
          return false;
        found.push(row[register]);
        return (isStopped = next(row, attempt));
      }),
    ) as [Stage, Stage];
    return (row, attempt) => {
      const { misses } = attempt;
      try {
        isStopped = false;
        initial(row, attempt);
        // A round that lacks rows would lead to reads that the statement does not need.
        while (found.length > 0 && !isStopped && attempt.misses === misses) {
          row[working] = found;
          found = [];
          step(row, attempt);
        }
        return isStopped;
      } finally {
        seen.clear();
        found = [];
      }
    };
  };
}

function compileJoin({ kind, variable, body }: JoinNode, compiler: Compiler): Link {
  const { link, result } = compilePipeline(body, compiler);
  const register = compiler.layout.declare(variable);
  return (next) => {
    let hasMatch = false;
    const inner = link((row, attempt) => {
      hasMatch = true;
      if (kind !== 'left') return true;
      row[register] = row[result!]!;
      return next(row, attempt);
    });
    return (row, attempt) => {
      const { misses } = attempt;
      hasMatch = false;
      const isStopped = inner(row, attempt);
      if (hasMatch) return kind === 'left' ? isStopped : kind === 'semi' && next(row, attempt);
      if (kind === 'semi' || attempt.misses > misses) return false;
      row[register] = null;
      return next(row, attempt);
    };
  };
}

function limited(input: Link, offset: Evaluate | undefined, count: Evaluate): Link {
  return (next) => {
    let skipped = 0;
    let left = 0;
    let isStopped = false;
    const stage = input((row, attempt) => {
      if (skipped-- > 0) return false;
      isStopped = next(row, attempt);
      return isStopped || --left === 0;
    });
    return (row, attempt) => {
      skipped = offset === undefined ? 0 : asLimit(offset(row, attempt.context));
      left = asLimit(count(row, attempt.context));
      isStopped = false;
      if (left > 0) stage(row, attempt);
      return isStopped;
    };
  };
}

function distinct(input: Link, register: number): Link {
  return (next) => {
    const seen = new Set<ValueKey>();
    const stage = input((row, attempt) => {
      const { size } = seen;
      return seen.add(keyOf(row[register]!, attempt.context)).size > size && next(row, attempt);
    });
    return (row, attempt) => {
      try {
        return stage(row, attempt);
      } finally {
        seen.clear();
      }
    };
  };
}

/** A stable sort of copies of the rows. */
function compileSort(
  { keys, top, presorted = 0, tieBreaker }: SortNode,
  input: Link,
  compiler: Compiler,
): Link {
  assert(tieBreaker === undefined, 'only rows from several shards have a tie breaker');
  const values = keys.map(({ expression }) => compiler.pure(expression));
  const registers = keys.map(() => compiler.layout.allocate());
  const signs = keys.map(({ descending }) => (descending ? -1 : 1));
  const count = top && compiler.pure(top);
  const compare = (a: Row, b: Row, length: number): number => {
    for (let i = 0; i < length; i++) {
      const order = compareValues(a[registers[i]!]!, b[registers[i]!]!);
      if (order !== 0) return signs[i]! * order;
    }
    return 0;
  };
  const byAllKeys = (a: Row, b: Row): number => compare(a, b, keys.length);
  return (next) => {
    const rows: Row[] = [];
    let wanted = Infinity;
    /** The last of the wanted rows, when they were last sorted. */
    let cutoff: Row | undefined;
    const stage = input((row, attempt) => {
      for (let i = 0; i < values.length; i++)
        row[registers[i]!] = attempt.comparable(values[i]!(row, attempt.context));
      // Sorted input ends after the rows that tie with the last wanted one.
      if (
        presorted > 0 &&
        rows.length >= wanted &&
        compare(row, rows[wanted - 1]!, presorted) !== 0
      )
        return true;
      if (cutoff !== undefined && byAllKeys(row, cutoff) >= 0) return false;
      if (rows.push(row.slice()) >= 2 * wanted && presorted === 0) {
        rows.sort(byAllKeys).length = wanted;
        cutoff = rows[wanted - 1];
      }
      return false;
    });
    return (row, attempt) => {
      wanted = count === undefined ? Infinity : asLimit(count(row, attempt.context));
      if (wanted === 0) return false;
      try {
        const { misses } = attempt;
        stage(row, attempt);
        if (attempt.misses > misses) return false;
        rows.sort(byAllKeys);
        for (let i = 0; i < rows.length && i < wanted; i++)
          if (next(rows[i]!, attempt)) return true;
        return false;
      } finally {
        rows.length = 0;
        cutoff = undefined;
      }
    };
  };
}

interface Group {
  readonly values: readonly Value[];
  readonly accumulators: readonly Accumulator[];
}

function compileCollect(node: CollectNode, input: Link, compiler: Compiler): Link {
  const { layout } = compiler;
  if (node.groups.length > 0 && (node.fixedGroups?.length ?? 0) > 0) unsupported('grouping sets');
  const aggregates = aggregatesOf(node);
  const keys = node.groups.map(({ value }) => compiler.pure(value));
  const inputs = aggregates.map(({ argument }) => compiler.pure(argument));
  const functions = aggregates.map((each) => mustAggregate(each.function, each.sql));
  const arePlain = aggregates.map(
    ({ sql }, i) => sql?.isPlain === true || i >= node.aggregates.length,
  );
  const keyRegisters = node.groups.map(({ variable }) => layout.declare(variable));
  const resultRegisters = aggregates.map(({ variable }) => layout.declare(variable));
  const groupOf = (values: readonly Value[]): Group => ({
    values,
    accumulators: functions.length === 0 ? noItems : functions.map((each) => each.create()),
  });

  return (next) => {
    const groups = new Map<ValueKey, Group>();
    let isStopped = false;
    const emit = ({ values, accumulators }: Group, row: Row, attempt: Attempt): boolean => {
      for (let i = 0; i < values.length; i++) row[keyRegisters[i]!] = values[i]!;
      for (let i = 0; i < accumulators.length; i++)
        row[resultRegisters[i]!] = accumulators[i]!.result(attempt.context);
      return next(row, attempt);
    };
    const stage = input((row, attempt) => {
      const { context } = attempt;
      const values = keys.length === 0 ? noItems : evaluateAll(keys, row, context);
      const key = keys.length === 0 ? 0 : keyOf(keys.length === 1 ? values[0]! : values, context);
      let group = groups.get(key);
      if (group === undefined) {
        // If the rows of each group are adjacent, a LIMIT can end the input early.
        if (node.method === 'sorted' && groups.size > 0) {
          const [last] = groups.values();
          groups.clear();
          if ((isStopped = emit(last!, row.slice(), attempt))) return true;
        }
        groups.set(key, (group = groupOf(values)));
      }
      for (let i = 0; i < inputs.length; i++) {
        const value = inputs[i]!(row, context);
        group.accumulators[i]!.add(arePlain[i] ? value : attempt.comparable(value), context);
      }
      return false;
    });
    return (row, attempt) => {
      try {
        const { misses } = attempt;
        isStopped = false;
        stage(row, attempt);
        if (isStopped || attempt.misses > misses) return isStopped;
        if (keys.length === 0) return emit(groups.get(0) ?? groupOf(noItems), row, attempt);
        const all = [...groups.values()];
        if (node.ordered) all.sort((a, b) => compareValues(a.values, b.values));
        return all.some((group) => emit(group, row, attempt));
      } finally {
        groups.clear();
      }
    };
  };
}
