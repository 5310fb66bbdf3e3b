import type { Clock } from '@themisdb/base';
import type {
  Explanation,
  GraphReads,
  ProfiledNode,
  QueryProfile,
  ShardWork,
} from '../contract/query-engine.ts';
import type { Batches } from './operator.ts';

interface Measured {
  calls: number;
  batches: number;
  rows: number;
  runtimeMs: number;
  spilledBytes?: number;
}

/** Measures the operators of one execution by plan node. Subquery operators are summed over all calls. */
export class Profiler {
  readonly #clock: Clock;
  readonly #measured = new Map<number, Measured>();
  readonly #graphReads = new Map<number, GraphReads>();
  readonly #shards = new Map<number, ShardWork[]>();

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

  measure(nodeId: number, stream: Batches): Batches {
    let counts = this.#measured.get(nodeId);
    if (counts === undefined) {
      this.#measured.set(nodeId, (counts = { calls: 0, batches: 0, rows: 0, runtimeMs: 0 }));
    }
    counts.calls++;
    return measured(stream, counts, this.#clock);
  }
}

async function* measured(stream: Batches, counts: Measured, clock: Clock): Batches {
  try {
    for (;;) {
      const startMs = clock.monotonicMs();
      const next = await stream.next();
      counts.runtimeMs += clock.monotonicMs() - startMs;
      if (next.done === true) return;
      counts.batches++;
      counts.rows += next.value.length;
      yield next.value;
    }
  } finally {
    await stream.return?.();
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
    return [{ id, depth, type, text, estimatedRows, ...counts }];
  });
  return { planText: profileText(nodes), nodes, phases };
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
      `  ${'  '.repeat(node.depth)}${node.text}${node.graph ? graphText(node.graph) : ''}${spillText(node.spilledBytes)}${shardsText(node.shards)}`,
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
