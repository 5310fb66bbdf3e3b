import { hasCode, type Env } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import { sizeOf } from '@themisdb/sharding';
import {
  withoutRange,
  type CopyReport,
  type CopyRequest,
  type Shard,
  type ShardWriteSet,
  keyText,
} from '@themisdb/storage';
import { coversRanges, KeySpace, metaName, rangeOf } from '@themisdb/storage/format';
import { encodeTransfer, wasRefused, writeSetOfTransfer } from '@themisdb/storage/participant';
import {
  currentState,
  definitionsOf,
  ownedBy,
  readCatalog,
  type MoveStep,
  type RangeMove,
} from './range-mover.ts';

/** The nodes that have a replica of the target shard. */
export interface SplitNodes {
  /** Returns the current members of the target shard. */
  members(): Promise<readonly number[]>;
  /** Calls `RangeMoves.copyForSplit` on a node. */
  copy(node: number, request: CopyRequest): Promise<CopyReport>;
}

export interface InPlaceSplitDeps {
  readonly env: Pick<Env, 'timers' | 'random' | 'log'>;
  readonly shards: ReadonlyMap<number, Shard>;
  readonly nodes: SplitNodes;
}

type Report<Type> = CopyReport & { readonly type: Type };

const failuresMax = 50;
const retryMs = 100;

/**
 * Splits a shard in place: a ring range passes to a new shard whose replicas are on the same nodes, and each node
 * copies the data within its own storage engine. No data crosses the network or a log, and the log of the source
 * shard gets two entries, whatever its size.
 *
 * 1. Copy. Every node with a replica of the target copies the range from its replica of the source, and follows
 *    the writes that arrive meanwhile (see `SplitCopy`). Requests are served as usual.
 * 2. Prepare. When all nodes have nearly caught up, the source prepares a two-phase commit that locks the range.
 *    This is its first log entry.
 * 3. Seal. Every node copies the last writes, makes its copy durable, and returns a checksum. All checksums
 *    must be equal.
 * 4. Decide. The target, which is the primary shard, logs the split command. It names the range, the definitions,
 *    the counts and the checksum. **This is the commit point.**
 * 5. The source commits, which is its second log entry, and deletes the range (see `DisownedEntries`).
 *
 * If a node or this coordinator crashes before step 4, the transaction aborts like any other (see
 * `TwoPhaseCommit`), and a node that lost its copy starts again. After step 4, `Resolver` completes the
 * transaction. A replica that is added to the target later starts from a Raft snapshot, which contains the copy.
 *
 * Invariants:
 * 1. The split command is logged only after every member of the target has sealed the same copy.
 * 2. That copy equals the range on the source while it is locked.
 */
export class InPlaceSplit {
  readonly #deps: InPlaceSplitDeps;
  readonly #move: RangeMove;

  constructor(deps: InPlaceSplitDeps, move: RangeMove) {
    this.#deps = deps;
    this.#move = move;
  }

  /**
   * Runs the split, and yields after each step of the copy. Returns false, with nothing moved, if the range cannot
   * be split in place and has to be moved instead.
   *
   * @param stepBytes Returns the number of bytes that each node should copy in the next step.
   */
  async *run(stepBytes: () => number): AsyncGenerator<MoveStep, boolean> {
    const { env, nodes } = this.#deps;
    const { from, to, range } = this.#move;
    let reached = range.start;
    for (let failures = 0, members = await nodes.members(); ;) {
      try {
        const reports = await this.#copy(members, { range, bytes: stepBytes() });
        const refusal = reports.find((report) => report.type === 'impossible');
        if (refusal !== undefined) {
          env.log.write('info', 'the shard cannot split in place', { from, to, ...refusal });
          return false;
        }
        const isDone =
          reports.every(({ type }) => type === 'caught-up') && (await this.#commit(members));
        // The share of the range is only a measure of progress. No token changes its owner before the end.
        // The slowest node counts, which may be one that has restarted and lost its copy.
        const { bytes, entities, share } = (reports as readonly Report<'copying'>[]).reduce(
          (slowest, report) => (report.share < slowest.share ? report : slowest),
        );
        const end =
          range.start + (sizeOf([range]) * BigInt(Math.floor(999_999 * share))) / 1_000_000n;
        const start = reached;
        reached = isDone ? range.end : end > reached ? end : reached;
        yield { range: { start, end: reached }, entities, bytes };
        if (isDone) return true;
      } catch (error) {
        if (!hasCode(error, 'WRITE_CONFLICT', 'SNAPSHOT_TOO_OLD') || ++failures > failuresMax)
          throw error;
        await env.timers.sleep(retryMs * (0.5 + env.random.float()));
        if (!(await this.#isStillOwned())) return false;
        members = await nodes.members();
      }
    }
  }

  async #copy(members: readonly number[], request: CopyRequest): Promise<readonly CopyReport[]> {
    const calls = members.map((node) => this.#deps.nodes.copy(node, request));
    await Promise.allSettled(calls);
    return Promise.all(calls);
  }

  async #isStillOwned(): Promise<boolean> {
    const { from, range } = this.#move;
    return coversRanges(await ownedBy(this.#deps.shards.get(from)!), [range]);
  }

  /** Runs steps 2 to 5. */
  async #commit(members: readonly number[]): Promise<true> {
    const { shards } = this.#deps;
    const { from, to, range } = this.#move;
    const [source, target] = [shards.get(from)!, shards.get(to)!];
    const { given, definitions } = await this.#plan(source);
    this.#logStep('copied');
    const id = await target.expect();
    const abort = (): Promise<unknown> => Promise.allSettled([source.abort(id), target.abort(id)]);
    let own: ShardWriteSet;
    try {
      const timestamp = await source.prepare(id, to, given);
      this.#logStep('prepared');
      const { checksum, counts } = await this.#seal(members, { id, timestamp });
      this.#logStep('sealed');
      const transfer = { range, before: [], after: [range], operations: [], counts };
      const taken = encodeTransfer({ ...transfer, source: from, split: { checksum } });
      own = { ...writeSetOfTransfer(taken, { definitions }), after: timestamp };
    } catch (error) {
      await abort();
      throw error;
    }
    const version = await target
      .decide(id, { others: [from], own })
      .catch(async (error: unknown) => {
        // If the decision may have been logged, only `Resolver` may end the transaction.
        if (wasRefused(error)) await abort();
        throw error;
      });
    this.#logStep('decided');
    await source.commitPrepared(id, version);
    this.#logStep('committed');
    await target.forget([id]);
    return true;
  }

  #logStep(step: string): void {
    const { from, to } = this.#move;
    this.#deps.env.log.write('debug', 'a split has completed a step', { step, from, to });
  }

  /** Returns the write set of the source, and the definitions that the target needs. */
  async #plan(
    source: Shard,
  ): Promise<{ readonly given: ShardWriteSet; readonly definitions: Uint8Array[] }> {
    const { from, range } = this.#move;
    const keys = new KeySpace(from);
    const state = await currentState(source);
    try {
      const before = state.owned;
      if (!coversRanges(before, [range])) throw changed('the shard no longer owns the range');
      const definitions = definitionsOf(await readCatalog(state, keys), true);
      const after = withoutRange(before, range);
      const transfer = { range, before, after, operations: [], counts: [], addsOwner: true };
      // The definitions count as read, so they cannot change until the transaction ends.
      const { gte, lt } = rangeOf(keys.meta(metaName.collection));
      const reads = { keys: [], ranges: [{ gte: keyText(gte), lt: keyText(lt) }] };
      const encoded = encodeTransfer({ ...transfer, split: { checksum: 0 } });
      return { given: writeSetOfTransfer(encoded, { since: state.index, reads }), definitions };
    } finally {
      state.release();
    }
  }

  /** Runs step 3, and checks invariant 1. */
  async #seal(
    members: readonly number[],
    sealFor: CopyRequest['sealFor'],
  ): Promise<Report<'sealed'>> {
    const reports = await this.#copy(members, { range: this.#move.range, bytes: 0, sealFor });
    const first = reports[0] as Report<'sealed'>;
    // Garbage collection ignores the lock, so replicas at different log indexes can differ for a moment.
    if (!reports.every((report) => report.type === 'sealed' && report.checksum === first.checksum))
      throw changed(
        'the replicas hold different data; if this persists, run themisdb verify-shards',
      );
    if (!(await this.#deps.nodes.members()).every((node) => members.includes(node)))
      throw changed('the new shard has gained a replica');
    return first;
  }
}

function changed(why: string): Error {
  return themisError('WRITE_CONFLICT', { message: `the split was not committed, because ${why}` });
}

export interface SplitOptions {
  readonly nodes: SplitNodes;
  /** Returns the size of the next step, in bytes, if the range has to be moved. */
  readonly stepBytes: () => number;
  /** Returns the size of the next step of a split in place. Default: `stepBytes`. */
  readonly copyStepBytes?: () => number;
}
