import type { JoinNode } from '../plan/node.ts';
import { openChainOn, openChainOver, type Chain } from './chain.ts';
import type { Batch, Batches, Operator, Origin, Run } from './operator.ts';
import { Spool } from './spill/spool.ts';

export interface JoinDeps {
  readonly nodeId: number;
  readonly kind: JoinNode['kind'];
  readonly chain: Chain;
  readonly register: number;
  /** A register for the position of a row in its input batch. */
  readonly position: number;
  /** Whether the inner join needs all outer rows in one stream. See `HashAccess.isReduced`. */
  readonly opensOnce: boolean;
}

/**
 * An outer join, semi-join or anti-join. It runs the inner join on copies of an input batch, and tells from the
 * positions of the results, which ascend, which rows have no match. It therefore uses whichever algorithm the
 * optimizer chose for the inner join.
 */
export function makeJoin(deps: JoinDeps): Operator {
  return {
    nodeId: deps.nodeId,
    open: (input, run, origin) =>
      (deps.opensOnce ? joinAtOnce : joinRows)(input, deps, run, origin),
    isOnDisk: (run) => readsDisk(deps.chain, run),
  };
}

function readsDisk({ operators }: Chain, run: Run): boolean {
  return operators.some((each) => each.isOnDisk?.(run));
}

async function* joinRows(input: Batches, deps: JoinDeps, run: Run, origin: Origin): Batches {
  const { kind, chain, register, position } = deps;
  for await (const outers of input) {
    const copies = outers.map((row, i) => row.with(position, i));
    let next = 0;
    for await (const matches of openChainOn(chain, copies, run, origin)) {
      const out: Batch = [];
      for (const match of matches) {
        const at = match[position] as number;
        if (kind === 'semi' && at >= next) out.push(outers[at]!);
        if (kind !== 'semi') while (next < at) out.push(outers[next++]!);
        next = at + 1;
        if (kind !== 'left') continue;
        match[register] = match[chain.result!]!;
        out.push(match);
      }
      if (out.length > 0) yield out;
      if (kind !== 'left' && next === outers.length) break;
    }
    if (kind !== 'semi' && next < outers.length) yield outers.slice(next);
    if (readsDisk(chain, run)) return yield* joinAtOnce(input, deps, run, origin);
  }
}

/** Runs the inner join once on all remaining rows, for a table that is reduced to their keys or is on disk. */
async function* joinAtOnce(input: Batches, deps: JoinDeps, run: Run, origin: Origin): Batches {
  const { kind, chain, register, position } = deps;
  const outers = new Spool(run, deps.nodeId);
  async function* copies(): Batches {
    let count = 0;
    for await (const batch of outers.batches())
      yield batch.map((row) => row.with(position, count++));
  }
  let out: Batch = [];
  let next = 0;
  async function* passUnmatched(end: number): Batches {
    for (; next < end; next++)
      if (out.push((outers.at(next) ?? (await outers.load(next))).slice()) >= run.batchRows)
        yield out.splice(0);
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
    outers.close();
  }
}
