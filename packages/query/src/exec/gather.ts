import { isArray, objectFrom, type Value, type ValueObject } from '@themisdb/base';
import type { CollectionInfo, ShardRows } from '@themisdb/storage';
import type { Fragment, FragmentSummary } from './fragment.ts';
import { HeldMemory, estimateBatchBytes } from './memory.ts';
import type { Batches, Operator, Row, Run } from './operator.ts';

export interface GatherDeps extends Pick<Fragment, 'body' | 'variables' | 'projections'> {
  readonly collection: CollectionInfo;
  /** The registers that the fragment reads from the input row. */
  readonly inputs: readonly { readonly name: string; readonly register: number }[];
  /** The output registers: first those of the variables, then those of the projections. */
  readonly registers: readonly number[];
}

/**
 * The scatter-gather operator. It runs a part of the query (a fragment) on every shard, and emits the
 * rows of one shard after another.
 */
export function makeGather(nodeId: number, deps: GatherDeps): Operator {
  return { nodeId, open: (input, run) => gatherRows(input, nodeId, deps, run) };
}

async function* gatherRows(input: Batches, nodeId: number, deps: GatherDeps, run: Run): Batches {
  const { collection, registers } = deps;
  for await (const batch of input) {
    for (const outer of batch) {
      const fragment = fragmentFor(outer, deps, run);
      const shards = (await run.transaction.runOnShards(collection, fragment)).map(
        (shard) => new ShardReader(shard),
      );
      const held = new HeldMemory(run.memory);
      const warned = new Set<string>();
      try {
        // Start all shards in parallel.
        for (const shard of shards) shard.fetch();
        for (const shard of shards) {
          for (let rows = await shard.next(); rows !== undefined; rows = await shard.next()) {
            if (run.checkpoint()) await run.pause();
            if (rows.length === 0) continue;
            const out = rows.map((values) => {
              const row = outer.slice();
              registers.forEach((register, i) => (row[register] = values[i]!));
              return row;
            });
            held.charge(estimateBatchBytes(out));
            yield out;
            held.release();
          }
          note(shard, { nodeId, warned, run });
        }
      } finally {
        held.release();
        await Promise.all(shards.map((shard) => shard.close()));
      }
    }
  }
}

function fragmentFor(outer: Row, deps: GatherDeps, run: Run): Value {
  const { body, variables, projections } = deps;
  const inputs = deps.inputs.map(({ name, register }) => [name, outer[register]!]);
  const { namespace, user, nowMs } = run.context;
  const fragment: Fragment = {
    body,
    inputs: objectFrom(Object.fromEntries(inputs) as ValueObject),
    variables,
    projections,
    namespace,
    user: user ?? null,
    nowMs,
    ...run.allowance(),
  };
  return objectFrom({
    ...fragment,
    variables: [...variables],
    projections: projections.map(({ variable, steps }) => [variable, ...steps]),
  });
}

/**
 * The summary for a shard that did not run the fragment, because it has never stored an entity of the
 * collection.
 */
const noWork: FragmentSummary = {
  scannedFull: 0,
  scannedIndex: 0,
  filtered: 0,
  rows: 0,
  runtimeMs: 0,
  warnings: [],
};

function note(
  { shard, summary }: ShardReader,
  {
    nodeId,
    warned,
    run,
  }: { readonly nodeId: number; readonly warned: Set<string>; readonly run: Run },
): void {
  const { counters, context, profiler } = run;
  const { scannedFull, scannedIndex, filtered, rows, runtimeMs, warnings } = summary ?? noWork;
  counters.scannedFull += scannedFull;
  counters.scannedIndex += scannedIndex;
  counters.filtered += filtered;
  run.noteSpill(nodeId, summary?.spilledBytes ?? 0);
  // Shards report the same warnings, so remove duplicates.
  const fresh = warnings.filter(({ message }) => !warned.has(message));
  for (const { code, message } of fresh) {
    context.warn(code, message);
    warned.add(message);
  }
  profiler?.noteShard(nodeId, { shard, rows, runtimeMs });
}

/** Reads one shard's rows, prefetching one batch. */
class ShardReader {
  readonly shard: string;
  summary: FragmentSummary | undefined;
  readonly #rows: ShardRows['rows'];
  #next: Promise<IteratorResult<Value, void>> | undefined;

  constructor({ shard, rows }: ShardRows) {
    this.shard = shard;
    this.#rows = rows;
  }

  fetch(): void {
    this.#next = this.#rows.next();
    // The error is reported to the caller of `next`.
    this.#next.catch(() => undefined);
  }

  /** Returns undefined after the last batch. An empty batch is a heartbeat from a busy shard. */
  async next(): Promise<readonly Row[] | undefined> {
    const next = await this.#next!;
    if (next.done === true) return undefined;
    this.fetch();
    if (isArray(next.value)) return next.value as unknown as readonly Row[];
    this.summary = next.value as unknown as FragmentSummary;
    return [];
  }

  async close(): Promise<void> {
    await this.#rows.return().catch(() => undefined);
  }
}
