import { isArray, objectFrom, type Value, type ValueObject } from '@themisdb/base';
import type { CollectionInfo, ShardRows } from '@themisdb/storage';
import type { Fragment, FragmentSummary } from './fragment.ts';
import { HeldMemory, estimateBatchBytes } from './memory.ts';
import type { Batches, Operator, Row, Run } from './operator.ts';

export interface GatherParts extends Pick<Fragment, 'body' | 'variables' | 'projections'> {
  readonly collection: CollectionInfo;
  /** Registers of what the body reads of the rows before it. */
  readonly inputs: readonly { readonly name: string; readonly register: number }[];
  /** Registers of the variables, then of the projections. */
  readonly registers: readonly number[];
}

/** Runs a fragment on every shard; rows come in the order of the shards. */
export function makeGather(nodeId: number, parts: GatherParts): Operator {
  return { nodeId, open: (input, run) => gatherRows(input, nodeId, parts, run) };
}

async function* gatherRows(input: Batches, nodeId: number, parts: GatherParts, run: Run): Batches {
  const { collection, registers } = parts;
  for await (const batch of input) {
    for (const outer of batch) {
      const fragment = fragmentFor(outer, parts, run);
      const shards = run.transaction
        .runOnShards(collection, fragment)
        .map((shard) => new ShardReader(shard));
      const held = new HeldMemory(run.memory);
      const warned = new Set<string>();
      try {
        // All are at work at the same time.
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

function fragmentFor(outer: Row, parts: GatherParts, run: Run): Value {
  const { body, variables, projections } = parts;
  const inputs = parts.inputs.map(({ name, register }) => [name, outer[register]!]);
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

function note(
  { shard, summary }: ShardReader,
  {
    nodeId,
    warned,
    run,
  }: { readonly nodeId: number; readonly warned: Set<string>; readonly run: Run },
): void {
  const { counters, context, profiler } = run;
  const { scannedFull, scannedIndex, filtered, rows, runtimeMs, warnings } = summary!;
  counters.scannedFull += scannedFull;
  counters.scannedIndex += scannedIndex;
  counters.filtered += filtered;
  // Each shard warns of the same mistake in the query.
  const fresh = warnings.filter(({ message }) => !warned.has(message));
  for (const { code, message } of fresh) {
    context.warn(code, message);
    warned.add(message);
  }
  profiler?.noteShard(nodeId, { shard, rows, runtimeMs });
}

/** Reads what one shard gives, one batch ahead. */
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
    // Whoever reads hears of an error.
    this.#next.catch(() => undefined);
  }

  /** Undefined after the last batch; an empty one says that the shard is still at work. */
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
