import { valueBytes } from '../runtime/value-bytes.ts';
import type { Value } from '@themisdb/base';
import type { Test } from './filter.ts';
import { openChain, type Chain } from './chain.ts';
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
}

/** Puts the array of a subquery's results into a register of each row. */
export function makeSubquery(deps: SubqueryDeps): Operator {
  return { nodeId: deps.nodeId, open: (input, run) => subqueryRows(input, deps, run) };
}

async function* subqueryRows(input: Batches, deps: SubqueryDeps, run: Run): Batches {
  const { register, chain, nodeId, when } = deps;
  for await (const batch of deps.modifies ? readFirst(input, run, nodeId) : input) {
    const held = new HeldMemory(run.memory);
    try {
      for (const row of batch) {
        if (when !== undefined && !(await run.evaluate((context) => when(row, context)))) {
          row[register] = [];
          continue;
        }
        if (deps.once) {
          const values = run.shared(nodeId, () =>
            collectValues(chain, row.slice(), run, new HeldMemory(run.memory)),
          );
          row[register] = await values;
          continue;
        }
        row[register] = await collectValues(chain, row.slice(), run, held);
        if (run.checkpoint()) await run.pause();
      }
      yield batch;
    } finally {
      held.release();
    }
  }
}

async function collectValues(
  chain: Chain,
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
    held.charge(added);
  }
  return values;
}
