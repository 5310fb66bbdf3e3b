import { Columns } from '@themisdb/columnar';
import { identityKey, valueBytes, type Evaluate } from '@themisdb/expression';
import type { Value } from '@themisdb/base';
import type { Test } from './filter.ts';
import { openChain, openChainOn, openChainOver, openResults, type Chain } from './chain.ts';
import { joinSubquery } from './joins/subquery-join.ts';
import type { QueryAccount } from './memory.ts';
import type { AnyBatches, Batches, ColumnOperator, Operator, Row, Execution } from './operator.ts';

export interface SubqueryDeps {
  readonly nodeId: number;
  readonly register: number;
  readonly chain: Chain;
  /** Rows that fail this test get an empty array. */
  readonly when: Test | undefined;
  /** The result is the same for all rows. */
  readonly once: boolean;
  /** Whether the subquery writes.  */
  readonly modifies: boolean;
  /** See `SubqueryNode`. */
  readonly determinedBy: readonly Evaluate[] | undefined;
  readonly isSpooled: boolean | undefined;
  readonly isJoinable: boolean | undefined;
  /** For a correlated aggregate: the number of operators before it, and a register for the position of an outer row. */
  readonly grouping: { readonly joined: number; readonly position: number } | undefined;
  /** Set if the chain joins many outer rows at once: a register for their positions. See subquery-join.ts. */
  readonly position: number | undefined;
}

/**
 * Thrown when the array for `IN`, `ANY` or `ALL` of SQL outgrows its memory. An array is usually faster, because an index
 * or a shard can use it, so it is tried first. The statement then starts again with a plan that joins the subquery.
 */
export class SubqueryTooLarge extends Error {
  override readonly name = 'SubqueryTooLarge';
}

/** The memory for each element in the hash table that `IN` builds over an array. */
const lookupBytes = 100;

/** Puts the array of a subquery's results into a register of each row. */
export function makeSubquery(deps: SubqueryDeps): Operator | ColumnOperator {
  const { nodeId } = deps;
  return deps.once && deps.when === undefined && !deps.modifies
    ? {
        nodeId,
        columns: 'passes',
        open: (input: AnyBatches, run: Execution) => withConstant(input, deps, run),
      }
    : { nodeId, open: (input: Batches, run: Execution) => subqueryRows(input, deps, run) };
}

/** The result goes into the row beneath the vectors, so that it is neither copied nor spilled with them. */
async function* withConstant(input: AnyBatches, deps: SubqueryDeps, run: Execution): AnyBatches {
  let [given, extended]: (readonly Value[] | undefined)[] = [];
  for await (const batch of input) {
    if (batch.length === 0) continue;
    const values = await resultOnce(
      deps,
      batch instanceof Columns ? batch.rows(0, 1)[0]! : batch[0]!,
      run,
    );
    if (batch instanceof Columns)
      yield batch.over(
        batch.bases.map((base) =>
          base === given ? extended! : (extended = (given = base).with(deps.register, values)),
        ),
      );
    else {
      for (const row of batch) row[deps.register] = values;
      yield batch;
    }
  }
}

function resultOnce(deps: SubqueryDeps, row: Row, run: Execution): Promise<Value> {
  return run.shared<Promise<Value>>(deps.nodeId, () =>
    deps.isSpooled === true
      ? spoolValues(deps, row.slice(), run)
      : collectValues(deps, openChain(deps.chain, row.slice(), run), run, run.memory.open()),
  );
}

async function* subqueryRows(input: Batches, deps: SubqueryDeps, run: Execution): Batches {
  const { register, when, chain, position } = deps;
  for await (const batch of input) {
    const held = run.memory.open();
    /** The rows that share a result. */
    const groups = new Map<string | Row, Row[]>();
    const joined: Row[] = [];
    try {
      for (const row of batch) {
        const isWanted = when === undefined || run.evaluateFor(when, row);
        if (!(isWanted instanceof Promise ? await isWanted : isWanted)) {
          row[register] = [];
          continue;
        }
        if (deps.once || deps.isSpooled === true) {
          row[register] = await resultOnce(deps, row, run);
          continue;
        }
        if (position !== undefined) joined.push(row);
        else if (deps.determinedBy === undefined)
          row[register] = await collectValues(deps, openChain(chain, row.slice(), run), run, held);
        else {
          const key = identityKey(deps.determinedBy.map((each) => each(row, run.context))) ?? row;
          if (groups.get(key)?.push(row) === undefined) groups.set(key, [row]);
        }
        if (run.checkpoint()) await run.pause();
      }
      if (groups.size > 0) await runForGroups([...groups.values()], deps, run, held);
      if (joined.length > 0)
        await joinSubquery(joined, { chain, register, position: position! }, run, held);
      yield batch;
    } finally {
      held.release();
    }
  }
}

/** Runs the join of an aggregate once for all groups, and the remaining operators on the matches of each. */
async function runForGroups(
  groups: readonly Row[][],
  deps: SubqueryDeps,
  run: Execution,
  held: QueryAccount,
): Promise<void> {
  const {
    chain,
    register,
    grouping: { joined, position } = { joined: 0, position: register },
  } = deps;
  const outers = groups.map(([row], i) => row!.with(position, i));
  const matches = openChainOn(
    { ...chain, operators: chain.operators.slice(0, joined) },
    outers,
    run,
    { row: outers[0]! },
  );
  const rest = { ...chain, operators: chain.operators.slice(joined) };
  let [batch, end]: [Row[], number] = [[], 0];
  async function* matchesOf(group: number): Batches {
    for (;;) {
      while (end < batch.length && (batch[end]![position] as number) < group) end++;
      const start = end;
      while (batch[end]?.[position] === group) end++;
      if (end > start) yield batch.slice(start, end);
      if (end < batch.length) return;
      const next = await matches.next();
      if (next.done === true) return;
      [batch, end] = [next.value, 0];
    }
  }
  try {
    for (const [i, rows] of groups.entries()) {
      const values = await collectValues(
        deps,
        openChainOver(rest, matchesOf(i), run, { row: rows[0]!.slice() }),
        run,
        held,
      );
      for (const row of rows) row[register] = values;
      if (run.checkpoint()) await run.pause();
    }
  } finally {
    await matches.return?.();
  }
}

async function spoolValues(
  { chain, nodeId }: SubqueryDeps,
  row: Row,
  run: Execution,
): Promise<number> {
  const spool = run.spools.create(nodeId);
  for await (const values of openResults(chain, row, run)) await run.spools.add(spool, values);
  await run.spools.finish(spool);
  return spool;
}

async function collectValues(
  { chain, isJoinable }: SubqueryDeps,
  results: Batches,
  run: Execution,
  held: QueryAccount,
): Promise<readonly Value[]> {
  const values: Value[] = [];
  for await (const batch of results) {
    if (chain.result === undefined) continue;
    let added = 0;
    for (const inner of batch) {
      const value = inner[chain.result]!;
      values.push(value);
      added += 8 + valueBytes(value);
    }
    if (isJoinable === true && !held.fits(added + values.length * lookupBytes) && run.mayReplan())
      throw new SubqueryTooLarge();
    held.charge(added);
  }
  return values;
}
