import { valueBytes } from '../runtime/value-bytes.ts';
import type { Value } from '@themisdb/base';
import type { Evaluate } from '../runtime/contract.ts';
import type { Test } from './filter.ts';
import { openChain, openResults, type Chain } from './chain.ts';
import { HeldMemory } from './memory.ts';
import type { Batches, Operator, Row, Run } from './operator.ts';
import { readFirst } from './spill/spool.ts';

export interface SubqueryDeps {
  readonly nodeId: number;
  readonly register: number;
  readonly chain: Chain;
  /** Rows that fail this test get an empty array. */
  readonly when: Test | undefined;
  /** The result is the same for all rows. */
  readonly once: boolean;
  /** Whether the subquery writes. If so, all input is read first, so that the query's reads do not see its effects. */
  readonly modifies: boolean;
  /** See `SubqueryNode`. */
  readonly determinedBy: readonly Evaluate[] | undefined;
  readonly isSpooled: boolean | undefined;
  readonly isJoinable: boolean | undefined;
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
export function makeSubquery(deps: SubqueryDeps): Operator {
  return { nodeId: deps.nodeId, open: (input, run) => subqueryRows(input, deps, run) };
}

async function* subqueryRows(input: Batches, deps: SubqueryDeps, run: Run): Batches {
  const { register, nodeId, when } = deps;
  for await (const batch of deps.modifies ? readFirst(input, run, nodeId) : input) {
    const held = new HeldMemory(run.memory);
    const known = new Map<string | undefined, Value>();
    try {
      for (const row of batch) {
        if (when !== undefined && !(await run.evaluate((context) => when(row, context)))) {
          row[register] = [];
          continue;
        }
        if (deps.once) {
          const values = run.shared<Promise<Value>>(nodeId, () =>
            deps.isSpooled === true
              ? spoolValues(deps, row.slice(), run)
              : collectValues(deps, row.slice(), run, new HeldMemory(run.memory)),
          );
          row[register] = await values;
          continue;
        }
        const key =
          deps.determinedBy && keyOf(deps.determinedBy.map((each) => each(row, run.context)));
        row[register] = known.get(key) ?? (await collectValues(deps, row.slice(), run, held));
        if (key !== undefined) known.set(key, row[register]);
        if (run.checkpoint()) await run.pause();
      }
      yield batch;
    } finally {
      held.release();
    }
  }
}

const keyLengthMax = 200;

/** Only short scalars have a key, because other values can be equal without being the same. */
function keyOf(values: readonly Value[]): string | undefined {
  const isPlain = (value: Value): boolean =>
    typeof value === 'string'
      ? value.length <= keyLengthMax
      : typeof value === 'number' && !Object.is(value, -0);
  return values.every(isPlain) ? JSON.stringify(values) : undefined;
}

async function spoolValues({ chain, nodeId }: SubqueryDeps, row: Row, run: Run): Promise<number> {
  const spool = run.spools.create(nodeId);
  for await (const values of openResults(chain, row, run)) await run.spools.add(spool, values);
  await run.spools.finish(spool);
  return spool;
}

async function collectValues(
  { chain, isJoinable }: SubqueryDeps,
  row: Row,
  run: Run,
  held: HeldMemory,
): Promise<readonly Value[]> {
  const values: Value[] = [];
  for await (const batch of openChain(chain, row, run)) {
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
