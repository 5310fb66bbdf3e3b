import { hasCode, type Env } from '@themisdb/base';
import { assert } from '@themisdb/base/shared-state';
import { themisError, retryReasonOf } from '@themisdb/protocol';
import {
  type DecideRequest,
  type Placement,
  type Shard,
  type ShardWriteSet,
  type Timestamp,
  emptyWriteSet,
} from '@themisdb/storage';
import { wasRefused, writesAnything } from '@themisdb/storage/participant';
import { highest } from '../read/snapshot-provider.ts';

export interface TwoPhaseCommitDeps {
  readonly env: Pick<Env, 'log' | 'timers'>;
  readonly shards: ReadonlyMap<number, Shard>;
  readonly placement?: (() => Placement | undefined) | undefined;
}

interface Roles {
  readonly primary: number;
  /** The other shards that write. */
  readonly others: readonly number[];
  /** Whether the primary prepares even if no shard was only read. */
  readonly primaryPrepares: boolean;
}

/**
 * The commit decisions of completed transactions are collected for this long, and then deleted together. The
 * delay is shorter than the interval of `Resolver`, so that they are not mistaken for abandoned ones.
 */
const forgetDelayMs = 100;

/**
 * Two-phase commit with presumed abort. A transaction on one shard commits in one phase instead.
 *
 * One shard that writes is the **primary shard**. Its Raft log holds the decision, so the node that
 * coordinates keeps no durable state. The loss of a region must leave nothing in doubt elsewhere, so a shard that
 * would survive it is preferred. If each writer is confined to a region, and these differ, the catalog shard is the
 * primary, with an empty write set.
 *
 * 1. `expect`: the primary's leader registers the transaction in memory, and returns its id.
 * 2. `prepare`: each other writing shard validates its write set, logs it and locks its keys.
 * 3. `decide`: the primary validates its own write set, and logs it with the decision in one entry. **The
 *    commit point** is the commit of that entry. The client gets its response now.
 * 4. `commitPrepared`: the other shards apply their write sets at the decided version, and unlock them.
 * 5. `forget`: the primary deletes the decision.
 *
 * Steps 4 and 5 start no round of replication. They join the next proposal of their node, unless a request waits.
 *
 * Shards that were only read log nothing. If there are any, the primary prepares in step 2 as well, and the
 * version is the highest prepare timestamp. After all prepares have succeeded, each read-only participant
 * validates its reads at that version. Validating earlier would allow write skew, and validating at a lower
 * timestamp would let a later overwrite get a lower version.
 *
 * If the coordinator crashes:
 *
 * - Before step 3: the registration expires, and `Resolver` aborts the prepared write sets.
 * - After step 3: `Resolver` finds the decision and completes steps 4 and 5.
 *
 * If a shard's leader changes:
 *
 * - On the primary before step 3: the registration is lost, so the transaction aborts. During step 3, the
 *   new leader may or may not have the entry, and the client gets UNKNOWN_OUTCOME.
 * - On another shard: the new leader has the prepared write set in its log, and holds the same locks.
 *
 * Invariants:
 *
 * 1. The primary commits a transaction only while it is registered. It reports "aborted" only if the
 *    transaction is neither registered nor committed. An abort is therefore final.
 * 2. A decision is logged only after every other writing shard has prepared.
 * 3. The version is at or above every prepare timestamp, and above every version that was read.
 * 4. A prepared write set can always be applied, because its keys and definitions are locked.
 * 5. A decision is deleted only after every participant has applied it.
 */
export class TwoPhaseCommit {
  readonly #deps: TwoPhaseCommitDeps;
  /** The ids of completed transactions, by primary shard. */
  readonly #completed = new Map<number, string[]>();

  constructor(deps: TwoPhaseCommitDeps) {
    this.#deps = deps;
  }

  /**
   * Commits the write sets atomically, and returns their version.
   *
   * @param primaryShard One of the shards that write, used if the placement permits. Default: one whose leader is on this node.
   * @param whilePrepared Runs between steps 2 and 3, so there must be several write sets. Its failure aborts the transaction.
   * @throws WRITE_CONFLICT, NOT_LEADER or NO_LEADER if the transaction has not committed and never will.
   * @throws UNKNOWN_OUTCOME if the decision was sent and its response was lost.
   */
  commit(
    writeSets: ReadonlyMap<number, ShardWriteSet>,
    primaryShard?: number,
    whilePrepared?: () => Promise<void>,
  ): Promise<Timestamp> {
    if (writeSets.size === 1)
      for (const [shard, writeSet] of writeSets) return this.#shard(shard).commit(writeSet);
    return this.#inTwoPhases(writeSets, primaryShard, whilePrepared);
  }

  async #inTwoPhases(
    writeSets: ReadonlyMap<number, ShardWriteSet>,
    primaryShard: number | undefined,
    whilePrepared: (() => Promise<void>) | undefined,
  ): Promise<Timestamp> {
    const writers = [...writeSets.keys()].filter((shard) => writesAnything(writeSets.get(shard)!));
    assert(writers.includes(primaryShard ?? writers[0]!), 'the requested primary shard writes');
    const eligible = this.#eligiblePrimaries(writers);
    const primary =
      eligible.find((shard) => shard === primaryShard) ??
      eligible.find((shard) => this.#shard(shard).isLocal) ??
      eligible[0]!;
    // The source of a move relies on its prepare, which waits for the holders of row locks.
    const primaryPrepares = primary !== (primaryShard ?? primary);
    const others = writers.filter((shard) => shard !== primary);
    const all = writers.includes(primary) ? writers : [primary, ...writers];
    const id = await this.#shard(primary).expect();
    let own: DecideRequest['own'];
    try {
      own = await this.#prepare(id, { primary, others, primaryPrepares }, writeSets);
      if (whilePrepared !== undefined) await whilePrepared();
    } catch (error) {
      this.#abort(id, all);
      throw notCommitted(error);
    }
    let version: Timestamp;
    try {
      version = await this.#shard(primary).decide(id, { others, own });
    } catch (error) {
      if (wasRefused(error)) this.#abort(id, typeof own === 'bigint' ? all : others);
      throw error;
    }
    const isInOrder = typeof own === 'bigint' ? version === own : version > own.after;
    assert(isInOrder, 'invariant 3: the version is at or above every prepare timestamp');
    if (others.length > 0) this.#complete(id, primary, others, version);
    return version;
  }

  #eligiblePrimaries(writers: readonly number[]): readonly number[] {
    const placement = this.#deps.placement?.();
    if (placement === undefined) return writers;
    const regions = writers.map((shard) => placement.soleRegionOf(shard));
    if (regions.every((region) => region === regions[0])) return writers;
    return regions.includes(undefined) ? writers.filter((_, n) => regions[n] === undefined) : [1];
  }

  /** Runs step 2 and validates the read-only participants. Returns the primary's part of the decision. */
  async #prepare(
    id: string,
    { primary, others, primaryPrepares }: Roles,
    writeSets: ReadonlyMap<number, ShardWriteSet>,
  ): Promise<DecideRequest['own']> {
    const readers = [...writeSets].filter(([, writeSet]) => !writesAnything(writeSet));
    const given = writeSets.get(primary);
    const own =
      given !== undefined && writesAnything(given)
        ? given
        : { ...emptyWriteSet, schema: writeSets.get(others[0]!)!.schema };
    const preparing = readers.length > 0 || primaryPrepares ? [primary, ...others] : others;
    const prepared = await allResults(
      preparing.map((shard) =>
        this.#shard(shard).prepare(id, primary, shard === primary ? own : writeSets.get(shard)!),
      ),
    );
    assert(prepared.length >= others.length, 'invariant 2: every other writing shard has prepared');
    const after = highest([own.after, ...prepared]);
    if (preparing === others) return { ...own, after };
    await allResults(
      readers.map(async ([shard, reads]) => this.#shard(shard).validate({ ...reads, after })),
    );
    return after;
  }

  /** Runs steps 4 and 5 in the background. Until then, readers of the keys wait for the locks. */
  #complete(id: string, primary: number, others: readonly number[], version: Timestamp): void {
    Promise.all(others.map((shard) => this.#shard(shard).commitPrepared(id, version))).then(
      () => this.#forget(primary, id),
      (error: unknown) => this.#logUnresolved(id, error),
    );
  }

  #abort(id: string, shards: readonly number[]): void {
    for (const shard of shards)
      this.#shard(shard)
        .abort(id)
        .catch((error: unknown) => this.#logUnresolved(id, error));
  }

  /**
   * Deletes decisions in batches, because a separate command per deletion would cost as much as logging
   * the decision did.
   */
  #forget(primary: number, id: string): void {
    const collected = this.#completed.get(primary);
    if (collected !== undefined) return void collected.push(id);
    const ids = [id];
    this.#completed.set(primary, ids);
    this.#deps.env.timers.after(forgetDelayMs, () => {
      this.#completed.delete(primary);
      this.#shard(primary)
        .forget(ids)
        .catch((error: unknown) => this.#logUnresolved(id, error));
    });
  }

  #logUnresolved(transaction: string, error: unknown): void {
    const fields = { transaction, reason: String(error) };
    this.#deps.env.log.write('debug', 'a distributed transaction is left to recovery', fields);
  }

  #shard(id: number): Shard {
    return this.#deps.shards.get(id)!;
  }
}

/** Waits for all calls. If several fail, throws the error for which a retry is least likely to help. */
async function allResults<Result>(calls: readonly Promise<Result>[]): Promise<Result[]> {
  if (calls.length === 1) return [await calls[0]!];
  const settled = await Promise.allSettled(calls);
  const errors = settled.flatMap((each) =>
    each.status === 'rejected' ? [each.reason as unknown] : [],
  );
  if (errors.length === 0)
    return settled.map((each) => (each as PromiseFulfilledResult<Result>).value);
  throw (
    errors.find((error) => !wasRefused(error) && !hasCode(error, 'UNKNOWN_OUTCOME')) ??
    errors.find((error) => hasCode(error, 'NO_LEADER')) ??
    errors.find((error) => retryReasonOf(error, 'shard call') !== undefined) ??
    errors.find((error) => hasCode(error, 'WRITE_CONFLICT')) ??
    errors[0]
  );
}

/**
 * Converts an error from the prepare phase into a definite failure. Even if the outcome of a prepare is
 * unknown, the transaction cannot commit without a decision.
 */
function notCommitted(error: unknown): unknown {
  if (!hasCode(error, 'UNKNOWN_OUTCOME') || error.details['expired'] === true) return error;
  return themisError('WRITE_CONFLICT', {
    message:
      'the transaction was not committed because the leader of a shard changed; run it again',
    cause: error,
  });
}
