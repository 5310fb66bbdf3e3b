import { makeObject, objectFrom, thresholds, type Value, type ValueObject } from '@themisdb/base';
import { Columns, type Vector } from '@themisdb/columnar';
import type { CollectionInfo } from '@themisdb/catalog';
import type { NodeRows } from '@themisdb/storage';
import { asColumns, asRows } from './batches.ts';
import { openColumns, streamOf } from './chain.ts';
import type { Fragment, FragmentProgram, FragmentSummary } from './fragment.ts';
import type { Layout, ProjectedAttribute } from './layout.ts';
import type { AnyBatches, Batches, ColumnOperator, Origin, Row, Execution } from './operator.ts';
import type { OpenReader } from './scans/watch-filter.ts';

export interface GatherDeps extends Pick<
  Fragment,
  'body' | 'position' | 'variables' | 'projections' | 'keys' | 'isConsumed'
> {
  /** Opens the scanned collection. */
  readonly openReader: OpenReader;
  readonly reads: { readonly joined: readonly CollectionInfo[]; readonly isFullScan: boolean };
  /** The variables that the fragment reads from the input row. */
  readonly inputs: readonly { readonly name: string; readonly read: (row: Row) => Value }[];
  /** The registers of the fragment's output columns. */
  readonly registers: readonly number[];
  /** Whether each node sends its rows in the order of its shards. Aggregates and top rows have no such order. */
  readonly isInScanOrder: boolean;
  /** Returns the fragment as a program for this node. See `TableReader.runOnShards` for the reasons. */
  lowerLocally(): FragmentProgram;
}

/**
 * The scatter-gather operator. It runs a part of the query (a fragment) on every node that leads a shard. Scanned rows
 * are emitted in ring order, so their order does not depend on which node leads which shard.
 */
export function makeGather(nodeId: number, deps: GatherDeps): ColumnOperator {
  return {
    nodeId,
    columns: 'makes',
    open: (input, run, origin) => gatherRows(asRows(input, run), nodeId, deps, run, origin),
  };
}

/**
 * Returns a function that reads a variable from a row. If only some attributes of a document were decoded, it
 * assembles an object from them, which serves the fragment as well as the whole document.
 */
export function readerOf(layout: Layout, variable: string): (row: Row) => Value {
  const whole = layout.register(variable);
  if (whole !== undefined) return (row) => row[whole]!;
  const attributes = layout.projectionsOf(variable);
  return (row) => assemble(attributes, 0, row);
}

function assemble(attributes: readonly ProjectedAttribute[], depth: number, row: Row): Value {
  const whole = attributes.find(({ steps }) => steps.length === depth);
  if (whole !== undefined) return row[whole.register]!;
  const out = makeObject();
  for (const name of new Set(attributes.map(({ steps }) => steps[depth]!))) {
    const below = attributes.filter(({ steps }) => steps[depth] === name);
    out[name] = assemble(below, depth + 1, row);
  }
  return objectFrom(out);
}

/** Batches of the fragment's output columns. A heartbeat has none. */
type Outputs = AsyncGenerator<readonly Vector[], void>;

async function* gatherRows(
  input: Batches,
  nodeId: number,
  deps: GatherDeps,
  run: Execution,
  { wantedKeys }: Origin,
): AnyBatches {
  const { openReader, reads, registers } = deps;
  // The order of a join depends on its batches, and on whether it spills.
  const hasFixedOrder = deps.isInScanOrder && reads.isFullScan && reads.joined.length === 0;
  for await (const batch of input)
    for (const outer of batch) {
      const fragment = fragmentFor(
        outer,
        deps,
        run,
        deps.keys.length > 0 && wantedKeys ? await wantedKeys() : null,
      );
      const { transaction } = run;
      const joined = reads.joined.map((each) => transaction.reader(each));
      const nodes = await (
        await openReader(outer, run)
      ).runOnShards(fragment, { ...reads, joined, hasFixedOrder });
      for await (const vectors of nodes === undefined
        ? runLocally(outer, deps, run)
        : fromNodes(nodes, nodeId, deps, run)) {
        if (run.checkpoint()) await run.pause();
        if (vectors.length === 0) continue;
        const out = Columns.of([outer], vectors[0]!.length).with(registers, vectors);
        yield out.length < thresholds.columnRowsMin ? out.rows() : out;
      }
    }
}

async function* runLocally(outer: Row, deps: GatherDeps, run: Execution): Outputs {
  const { chain, firstRow, outputs } = deps.lowerLocally();
  const row = firstRow(deps.inputs.map(({ read }) => read(outer)));
  for await (const batch of openColumns(chain, streamOf([row]), run, { row }, false))
    yield outputs.map((register) => asColumns(batch).column(register));
}

async function* fromNodes(
  nodes: readonly NodeRows[],
  nodeId: number,
  { isInScanOrder }: GatherDeps,
  run: Execution,
): Outputs {
  const readers = nodes.map((node) => new NodeReader(node));
  try {
    if (isInScanOrder) {
      const byPosition: NodeReader[] = [];
      for (const reader of readers)
        for (const { position } of reader.shards) byPosition[position] = reader;
      for (const [position, reader] of byPosition.entries()) yield* reader.upTo(position);
    }
    for (const reader of readers) yield* reader.upTo(Infinity);
    warn(readers, run);
  } finally {
    note(readers, nodeId, run);
    await Promise.all(readers.map((reader) => reader.close()));
  }
}

function fragmentFor(outer: Row, deps: GatherDeps, run: Execution, wantedKeys: Value): Value {
  const { body, position, variables, projections } = deps;
  const inputs = deps.inputs.map(({ name, read }) => [name, read(outer)]);
  const { namespace, user, hasTokenLimits, nowMs } = run.context;
  const fragment: Fragment = {
    body,
    inputs: objectFrom(Object.fromEntries(inputs) as ValueObject),
    position,
    variables,
    projections,
    keys: deps.keys,
    isConsumed: deps.isConsumed,
    wantedKeys,
    namespace,
    user: user ?? null,
    hasTokenLimits: hasTokenLimits === true,
    nowMs,
    isProfiled: run.profiler !== undefined,
    ...run.allowance(),
  };
  return objectFrom({
    ...fragment,
    variables: [...variables],
    projections: projections.map(({ variable, steps }) => [variable, ...steps]),
  });
}

/** The nodes report the same warnings, so duplicates are removed. */
function warn(readers: readonly NodeReader[], { context }: Execution): void {
  const warnings = readers.flatMap(({ summary }) => summary?.warnings ?? []);
  for (const [message, code] of new Map(warnings.map((each) => [each.message, each.code])))
    context.warn(code, message);
}

/** Adds the nodes' statistics to the query's. */
function note(readers: readonly NodeReader[], nodeId: number, run: Execution): void {
  const { counters, profiler } = run;
  // A node sends no summary if its shards have never stored an entity of the collection.
  const summaries = readers.flatMap(({ summary }) => summary ?? []);
  for (const { scannedFull, scannedIndex, filtered, spilledBytes, nodes } of summaries) {
    counters.scannedFull += scannedFull;
    counters.scannedIndex += scannedIndex;
    counters.filtered += filtered;
    run.noteSpill(nodeId, spilledBytes);
    profiler?.merge(nodes);
  }
  if (profiler === undefined) return;
  const parts = new Map(summaries.flatMap(({ parts: all }) => all.map((part) => [part[0], part])));
  const shards = readers.flatMap((reader) => reader.shards);
  for (const { name, position } of shards.toSorted((a, b) => a.position - b.position)) {
    const [, rows = 0, runtimeMs = 0] = parts.get(position) ?? [];
    profiler.noteShard(nodeId, { shard: name, rows, runtimeMs });
  }
}

/** Reads the rows of one node ahead of their use, so that all nodes work in parallel. */
class NodeReader {
  readonly shards: NodeRows['shards'];
  summary: FragmentSummary | undefined;
  readonly #rows: NodeRows['rows'];
  readonly #buffered: { vectors: readonly Vector[]; readonly bytes: number }[] = [];
  #bufferedBytes = 0;
  /** The fetch in flight. It stays here if it fails, so that `upTo` reports the error. */
  #fetching: Promise<void> | undefined;
  #isDone = false;

  constructor({ shards, rows }: NodeRows) {
    this.shards = shards;
    this.#rows = rows;
    this.#fetch();
  }

  /**
   * Yields rows until the node ends or sends a row from a shard after `position`. An empty batch is a heartbeat
   * from a busy node.
   */
  async *upTo(position: number): Outputs {
    for (;;) {
      const [first] = this.#buffered;
      if (first === undefined) {
        if (this.#fetching === undefined) return;
        await this.#fetching;
        if (this.#buffered.length === 0) yield [];
        continue;
      }
      const { vectors } = first;
      const positions = vectors.at(-1)!;
      if ((positions.at(positions.length - 1) as number) > position) {
        let end = 0;
        while ((positions.at(end) as number) <= position) end++;
        first.vectors = vectors.map((vector) => vector.slice(end, vector.length));
        return yield end === 0 ? [] : vectors.map((vector) => vector.slice(0, end));
      }
      this.#bufferedBytes -= this.#buffered.shift()!.bytes;
      this.#fetch();
      yield vectors;
    }
  }

  async close(): Promise<void> {
    this.#isDone = true;
    await this.#rows.return().catch(() => undefined);
  }

  #fetch(): void {
    if (
      this.#isDone ||
      this.#fetching !== undefined ||
      this.#bufferedBytes >= thresholds.gatheredBytesMax
    )
      return;
    this.#fetching = this.#rows.next().then(({ done, value }) => {
      this.#fetching = undefined;
      if (done === true) this.#isDone = true;
      else if ('message' in value) this.summary = value.message as unknown as FragmentSummary;
      else if (value.vectors.length > 0) {
        const bytes = value.vectors.reduce((sum, vector) => sum + vector.bytes, 0);
        this.#buffered.push({ vectors: value.vectors, bytes });
        this.#bufferedBytes += bytes;
      }
      this.#fetch();
    });
    this.#fetching.catch(() => undefined);
  }
}
