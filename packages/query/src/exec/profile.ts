import type { Clock } from '@themisdb/base';
import type { Explanation } from '@themisdb/planner';
import type {
  GraphReads,
  ProfiledNode,
  QueryProfile,
  ShardWork,
} from '../contract/query-engine.ts';
import type { MeasuredNode } from './fragment.ts';
import type { AnyBatches, Counters } from './operator.ts';

interface Measured {
  calls: number;
  batches: number;
  rows: number;
  rowsRead: number;
  runtimeMs: number;
  spilledBytes?: number;
  rowWise?: number;
}

/** Measures the operators of one execution by plan node. Subquery operators are summed over all calls. */
export class Profiler {
  readonly #clock: Clock;
  readonly #measured = new Map<number, Measured>();
  readonly #graphReads = new Map<number, GraphReads>();
  readonly #shards = new Map<number, ShardWork[]>();
  /** The operator that is running, and the rows that had been read when it took over. */
  #running: Measured | undefined;
  #rowsRead = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get(nodeId: number): Pick<ProfiledNode, keyof Measured | 'graph' | 'shards'> | undefined {
    const measured = this.#measured.get(nodeId);
    const graph = this.#graphReads.get(nodeId);
    const shards = this.#shards.get(nodeId);
    return measured && { ...measured, ...(graph && { graph }), ...(shards && { shards }) };
  }

  noteShard(nodeId: number, work: ShardWork): void {
    const known = this.#shards.get(nodeId);
    if (known === undefined) this.#shards.set(nodeId, [work]);
    else known.push(work);
  }

  noteRowWise(rows: number): void {
    if (this.#running !== undefined) this.#running.rowWise = (this.#running.rowWise ?? 0) + rows;
  }

  noteSpill(nodeId: number, bytes: number): void {
    const counts = this.#measured.get(nodeId)!;
    counts.spilledBytes = (counts.spilledBytes ?? 0) + bytes;
  }

  graphReads(nodeId: number): GraphReads {
    let reads = this.#graphReads.get(nodeId);
    if (reads === undefined) {
      this.#graphReads.set(
        nodeId,
        (reads = { vertices: 0, edges: 0, rounds: 0, largestDegree: 0 }),
      );
    }
    return reads;
  }

  /** The measurements of a fragment, for the coordinating node to `merge`. */
  summary(): MeasuredNode[] {
    return Array.from(this.#measured, ([id, { batches, rows, rowsRead, runtimeMs }]) => [
      id,
      batches,
      rows,
      rowsRead,
      runtimeMs,
    ]);
  }

  merge(nodes: readonly MeasuredNode[]): void {
    for (const [id, batches, rows, rowsRead, runtimeMs] of nodes) {
      const counts = this.#countsOf(id);
      counts.calls ||= 1;
      counts.batches += batches;
      counts.rows += rows;
      counts.rowsRead += rowsRead;
      counts.runtimeMs = Math.max(counts.runtimeMs, runtimeMs);
    }
  }

  measure(nodeId: number, stream: AnyBatches, counters: Counters): AnyBatches {
    const counts = this.#countsOf(nodeId);
    counts.calls++;
    return this.#measure(stream, counts, counters);
  }

  #countsOf(nodeId: number): Measured {
    if (!this.#measured.has(nodeId))
      this.#measured.set(nodeId, { calls: 0, batches: 0, rows: 0, rowsRead: 0, runtimeMs: 0 });
    return this.#measured.get(nodeId)!;
  }

  async *#measure(stream: AnyBatches, counts: Measured, counters: Counters): AnyBatches {
    try {
      for (;;) {
        const startMs = this.#clock.monotonicMs();
        const consumer = this.#switchTo(counts, counters);
        const next = await stream.next();
        this.#switchTo(consumer, counters);
        counts.runtimeMs += this.#clock.monotonicMs() - startMs;
        if (next.done === true) return;
        counts.batches++;
        counts.rows += next.value.length;
        yield next.value;
      }
    } finally {
      const consumer = this.#switchTo(counts, counters);
      await stream.return?.();
      this.#switchTo(consumer, counters);
    }
  }

  /** Charges the latest reads to the operator that has been running, and returns that operator. */
  #switchTo(
    next: Measured | undefined,
    { scannedFull, scannedIndex }: Counters,
  ): Measured | undefined {
    const previous = this.#running;
    if (previous !== undefined) previous.rowsRead += scannedFull + scannedIndex - this.#rowsRead;
    [this.#running, this.#rowsRead] = [next, scannedFull + scannedIndex];
    return previous;
  }
}

/** Combines the measurements with the optimizer's estimates. */
export function profileOf(
  explanation: Explanation,
  profiler: Profiler,
  phases: QueryProfile['phases'],
): QueryProfile {
  const nodes = explanation.nodes.flatMap((node): ProfiledNode[] => {
    const counts = profiler.get(node.id);
    if (counts === undefined) return [];
    const { id, depth, type, text, estimatedRows } = node;
    return [
      {
        id,
        depth,
        type,
        text,
        estimatedRows,
        ...counts,
        ...(type === 'gather' && { rowsRead: 0 }),
      },
    ];
  });
  const { tree, strategy, placements } = explanation;
  return {
    planText: profileText(nodes),
    nodes,
    phases,
    ...(tree && { tree, ...(strategy && { strategy }), ...(placements && { placements }) }),
  };
}

function profileText(nodes: readonly ProfiledNode[]): string {
  const cell = (text: string | number, width: number): string => String(text).padStart(width);
  const head = `${cell('calls', 8)}${cell('rows', 12)}${cell('estimated', 12)}${cell('ms', 12)}  operator`;
  const lines = nodes.map(
    (node) =>
      cell(node.calls, 8) +
      cell(node.rows, 12) +
      cell(Math.round(node.estimatedRows), 12) +
      cell(node.runtimeMs.toFixed(3), 12) +
      `  ${'  '.repeat(node.depth)}${node.text}${node.graph ? graphText(node.graph) : ''}${spillText(node.spilledBytes)}${node.rowWise ? `; ${node.rowWise} values computed row by row` : ''}${shardsText(node.shards)}`,
  );
  return [head, ...lines].join('\n');
}

function spillText(bytes: number | undefined): string {
  return bytes === undefined ? '' : `; spilled ${bytes} bytes`;
}

function shardsText(shards: readonly ShardWork[] = []): string {
  return shards
    .map(({ shard, rows, runtimeMs }) => {
      return `\n${' '.repeat(46)}${shard}: ${rows} rows in ${runtimeMs.toFixed(1)} ms`;
    })
    .join('');
}

function graphText({ vertices, edges, rounds, largestDegree }: Readonly<GraphReads>): string {
  return `; read ${edges} edges of ${vertices} vertices in ${rounds} rounds, at most ${largestDegree} of one`;
}
