import { thresholds } from '@themisdb/base';
import { Columns, gatherOrNull, Numbers, sequence, type Vector } from '@themisdb/columnar';
import type { JoinNode } from '@themisdb/planner';
import { openChainOver, openColumns, type Chain } from '../chain.ts';
import type { AnyBatches, Batch, Batches, ColumnOperator, Origin, Execution } from '../operator.ts';
import { Spool } from '../spill/spool.ts';
import { asColumns, asRows, ReadAhead } from '../batches.ts';

export interface JoinDeps {
  readonly nodeId: number;
  readonly kind: JoinNode['kind'];
  readonly chain: Chain;
  readonly register: number;
  /** A register for the position of a row in its input batch. */
  readonly position: number;
  /** The inner join gets up to this many outer rows in one stream, if they fit into memory. */
  readonly readAheadRows: number;
}

/**
 * An outer join, semi-join or anti-join. It runs the inner join on copies of an input batch, and tells from the
 * positions of the results, which ascend, which rows have no match. It therefore uses whichever algorithm the
 * optimizer chose for the inner join.
 */
export function makeJoin(deps: JoinDeps): ColumnOperator {
  return {
    nodeId: deps.nodeId,
    columns: 'makes',
    open: (input, run, origin) => joinRows(input, deps, run, origin),
    isOnDisk: (run) => readsDisk(deps.chain, run),
  };
}

function readsDisk({ operators }: Chain, run: Execution): boolean {
  return operators.some((each) => each.isOnDisk?.(run));
}

const gatheredRowsMax = 1_000_000;

async function* joinRows(
  input: AnyBatches,
  deps: JoinDeps,
  run: Execution,
  origin: Origin,
): AnyBatches {
  const ahead = new ReadAhead(input, run.memory.open());
  try {
    for (;;) {
      await ahead.fill(Math.min(deps.readAheadRows, gatheredRowsMax));
      const batches = ahead.take();
      if (batches.length === 0) return;
      const isSmall =
        batches.length === 1 &&
        !(batches[0] instanceof Columns) &&
        batches[0]!.length < thresholds.columnRowsMin;
      for await (const joined of joinGroup(
        Columns.concat(batches.map(asColumns)),
        isSmall,
        deps,
        run,
        origin,
      ))
        yield isSmall && joined.length < thresholds.columnRowsMin ? joined.rows() : joined;
      ahead.release();
      if (!ahead.hasEnded && readsDisk(deps.chain, run))
        return yield* joinAtOnce(asRows(input, run), deps, run, origin);
    }
  } finally {
    await ahead.close();
  }
}

async function* joinGroup(
  outers: Columns,
  isSmall: boolean,
  { kind, chain, register, position }: JoinDeps,
  run: Execution,
  origin: Origin,
): AsyncIterable<Columns> {
  const partsOf = (positions: Int32Array): Int32Array[] =>
    Array.from({ length: Math.ceil(positions.length / thresholds.columnRowsMax) }, (_, n) =>
      positions.subarray(n * thresholds.columnRowsMax, (n + 1) * thresholds.columnRowsMax),
    );
  async function* copies(): AnyBatches {
    for (const part of partsOf(sequence(outers.length))) {
      const numbered = outers.select(part).with([position], [new Numbers(new Float64Array(part))]);
      yield isSmall ? numbered.rows() : numbered;
    }
  }
  let next = 0;
  for await (const batch of openColumns(chain, copies(), run, origin, !isSmall)) {
    const matches = asColumns(batch);
    const owners = matches.column(position);
    const [rows, results] = pairsOf(kind, owners, next).map(partsOf);
    for (const [n, part] of rows!.entries())
      yield kind === 'left'
        ? outers
            .select(part)
            .with([register], [gatherOrNull(matches.column(chain.result!), results![n]!)])
        : outers.select(part);
    next = (owners.at(owners.length - 1) as number) + 1;
    if (kind !== 'left' && next === outers.length) break;
  }
  if (kind !== 'semi')
    for (const part of partsOf(sequence(outers.length - next, next))) yield outers.select(part);
}

/** Returns the outer rows to emit from `first` on, and the match of each, which is `owners.length` if it has none. */
function pairsOf(kind: JoinDeps['kind'], owners: Vector, first: number): Int32Array[] {
  const { length } = owners;
  const rows = new Int32Array(length + (owners.at(length - 1) as number) + 1 - first);
  const matches = new Int32Array(rows.length).fill(length);
  let count = 0;
  for (let i = 0, next = first; i < length; i++) {
    const owner = owners.at(i) as number;
    if (kind !== 'semi') while (next < owner) rows[count++] = next++;
    if (kind === 'left' || (kind === 'semi' && owner >= next)) {
      matches[count] = i;
      rows[count++] = owner;
    }
    next = owner + 1;
  }
  return [rows.subarray(0, count), matches.subarray(0, count)];
}

/** Runs the inner join once on all remaining rows, for a table that is on disk. */
async function* joinAtOnce(
  input: Batches,
  deps: JoinDeps,
  run: Execution,
  origin: Origin,
): Batches {
  const { kind, chain, register, position } = deps;
  const outers = new Spool(run, deps.nodeId);
  async function* copies(): Batches {
    let count = 0;
    for await (const batch of outers.batches())
      yield batch.map((row) => row.with(position, count++));
  }
  let out: Batch = [];
  let next = 0;
  const unmatched = outers.batches();
  let [rows, first]: [Batch, number] = [[], 0];
  async function* passUnmatched(end: number): Batches {
    for (; next < end; next++) {
      while (next >= first + rows.length)
        [first, rows] = [first + rows.length, (await unmatched.next()).value as Batch];
      if (out.push(rows[next - first]!.slice()) >= run.batchRows) yield out.splice(0);
    }
  }
  try {
    for await (const batch of input) await outers.add(batch);
    await outers.finish();
    for await (const matches of openChainOver(chain, copies(), run, origin)) {
      for (const match of matches) {
        const at = match[position] as number;
        if (kind !== 'semi' && next < at) yield* passUnmatched(at);
        if (kind === 'left') match[register] = match[chain.result!]!;
        if (kind === 'left' || (kind === 'semi' && at >= next)) out.push(match);
        next = at + 1;
      }
      if (out.length > 0) yield out;
      out = [];
    }
    if (kind !== 'semi') yield* passUnmatched(outers.length);
    if (out.length > 0) yield out;
  } finally {
    await unmatched.return?.();
    outers.close();
  }
}
