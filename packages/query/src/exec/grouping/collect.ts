import { equalValues, thresholds, type Value } from '@themisdb/base';
import type { Vector } from '@themisdb/columnar';
import { keepsInputs } from './aggregate-code.ts';
import { LikeInput } from '../batches.ts';
import { Groups, type CollectDeps } from './groups.ts';
import type { AnyBatches, Batches, ColumnOperator, Origin, Execution } from '../operator.ts';
import { evaluated, type Evaluated } from '../vectors/calculation.ts';
import { mustBeComparable } from '../vectors/hash-table.ts';

/** COLLECT and GROUP BY. If the rows of each group are adjacent, it emits a group as soon as the next one begins. */
export function makeCollect(deps: CollectDeps): ColumnOperator {
  const inputs = [...deps.groups, ...deps.aggregates].map(({ input }) => input);
  return {
    nodeId: deps.nodeId,
    columns: 'passes',
    open: (input, run, origin) => groupRows(evaluated(input, inputs, run), deps, run, origin),
  };
}

async function* groupRows(
  input: AsyncIterable<Evaluated>,
  deps: CollectDeps,
  run: Execution,
  origin: Origin,
): AnyBatches {
  const {
    aggregates,
    fixedGroups,
    stage,
    groups: { length: width },
  } = deps;
  const keepsAny = aggregates.some(keepsInputs);
  // The partial state of such an aggregate is a single value, so it is emitted in parts instead of being spilled.
  const emitsEarly = keepsAny && stage === 'partial';
  const form = new LikeInput();
  let groups = new Groups(deps, run);
  let last: readonly Value[] | undefined;
  async function* restart(): AnyBatches {
    for await (const batch of groups.finish(origin)) yield* form.emit(batch, run);
    groups.close();
    groups = new Groups(deps, run);
  }
  try {
    if (fixedGroups?.[0] !== undefined) await groups.declare(fixedGroups);
    for await (const { batch, vectors } of input) {
      form.note(batch);
      // The shards have already checked the values that they aggregated.
      for (let i = 0; i < aggregates.length && stage !== 'whole'; i++)
        if (!aggregates[i]!.isPlain) await mustBeComparable(vectors[width + i]!, run);
      for (let row = 0; row < batch.length;) {
        let end = batch.length;
        if (deps.isGrouped) {
          if (last !== undefined && !hasValues(vectors, row, last)) yield* restart();
          end = startOfLastGroup(vectors.slice(0, width), row, end);
        }
        row = await groups.add(vectors, row, end);
        if (deps.isGrouped) last = vectors.slice(0, width).map((vector) => vector.at(row - 1));
        const { held } = groups;
        if (emitsEarly) {
          if (held.used > thresholds.partialBytesMax || !held.fits(3 * held.used)) yield* restart();
        } else if ((keepsAny || width > 0) && !held.fits()) await groups.spill();
      }
    }
    for await (const batch of groups.finish(origin))
      for (const part of form.emit(batch, run)) yield part;
  } finally {
    groups.close();
  }
}

function hasValues(vectors: readonly Vector[], row: number, values: readonly Value[]): boolean {
  return values.every((value, k) => equalValues(value, vectors[k]!.at(row)));
}

/** Looks at a few hundred rows, which bounds the groups in memory. Returns their end if all belong to one group. */
function startOfLastGroup(keys: readonly Vector[], start: number, limit: number): number {
  const end = Math.min(limit, start + 2 * thresholds.columnRowsMin);
  const values = keys.map((key) => key.at(end - 1));
  let first = end - 1;
  while (first > start && hasValues(keys, first - 1, values)) first--;
  return first === start ? end : first;
}

/** COLLECT WITH COUNT INTO, without groups. */
export function makeCountCollect(nodeId: number, register: number): ColumnOperator {
  return {
    nodeId,
    columns: 'takes',
    open: (input, _run, origin) => countRows(input, register, origin),
  };
}

async function* countRows(input: AnyBatches, register: number, origin: Origin): Batches {
  let count = 0;
  for await (const batch of input) count += batch.length;
  const row = origin.row.slice();
  row[register] = count;
  yield [row];
}
