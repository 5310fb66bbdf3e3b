import { hasCode, type Env } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import type { Shard, Timestamp } from '@themisdb/storage';
import {
  encodeWriteSet,
  wasRefused,
  writesAnything,
  type ShardWriteSet,
} from '@themisdb/storage/internal';

export interface TwoPhaseCommitDeps {
  readonly env: Pick<Env, 'log' | 'timers'>;
  readonly shards: ReadonlyMap<number, Shard>;
}

/**
 * Commits transactions over several shards. One shard decides; the others prepare first, so that nothing can
 * keep them from following. If this node fails in between, the shards settle it among themselves: see `Resolver`.
 */
export class TwoPhaseCommit {
  readonly #writeSets: TwoPhaseCommitDeps;
  /** Decided transactions of which all shards know, by the shard that decided them. */
  readonly #known = new Map<number, string[]>();

  constructor(writeSets: TwoPhaseCommitDeps) {
    this.#writeSets = writeSets;
  }

  /** WRITE_CONFLICT, NOT_LEADER: it was not done and never will be. UNKNOWN_OUTCOME. */
  async commit(
    writeSets: ReadonlyMap<number, ShardWriteSet>,
    primaryShard: number = primaryShardOf(writeSets),
  ): Promise<Timestamp> {
    const encoded = new Map(
      [...writeSets].map(([shard, writeSet]) => [shard, encodeWriteSet(writeSet)]),
    );
    if (writeSets.size === 1) return this.#shard(primaryShard).commit(encoded.get(primaryShard)!);
    const others = [...writeSets.keys()].filter((shard) => shard !== primaryShard);
    const id = await this.#shard(primaryShard).expect();
    const after = await this.#prepare(id, primaryShard, others, encoded);
    let version: Timestamp;
    try {
      version = await this.#shard(primaryShard).decide(id, encoded.get(primaryShard)!, {
        others,
        after,
      });
    } catch (error) {
      if (wasRefused(error)) this.#abort(id, others);
      throw error;
    }
    this.#commitPrepared({ id, primaryShard, others, version });
    return version;
  }

  /** Resolves to when each of the others was prepared; if one refuses, none stays so. */
  async #prepare(
    id: string,
    primaryShard: number,
    others: readonly number[],
    encoded: ReadonlyMap<number, Uint8Array>,
  ): Promise<readonly Timestamp[]> {
    const responses = await Promise.allSettled(
      others.map((shard) => this.#shard(shard).prepare(id, primaryShard, encoded.get(shard)!)),
    );
    const refusals = responses.filter((response) => response.status === 'rejected');
    if (refusals.length === 0)
      return responses.map((response) => (response as { value: bigint }).value);
    // The deciding shard, too: a request to prepare may still arrive, and would wait for it.
    this.#abort(id, [...others, primaryShard]);
    const reasons = refusals.map(({ reason }) => reason as unknown);
    // Nothing was decided in any case. A defect is told first, then a shard that is down: running again would not help.
    const worst = reasons.find(
      (reason) => !wasRefused(reason) && !hasCode(reason, 'UNKNOWN_OUTCOME'),
    );
    const withCode = (code: string): unknown => reasons.find((reason) => hasCode(reason, code));
    throw worst ?? withCode('NO_LEADER') ?? withCode('WRITE_CONFLICT') ?? notDone(reasons[0]);
  }

  /** In the background: the client has its answer, and readers wait for what is prepared. */
  #commitPrepared(decided: {
    readonly id: string;
    readonly primaryShard: number;
    readonly others: readonly number[];
    readonly version: Timestamp;
  }): void {
    const { id, primaryShard, others, version } = decided;
    const all = others.map((shard) => this.#shard(shard).commitPrepared(id, version));
    Promise.all(all).then(
      () => this.#forget(primaryShard, id),
      (error: unknown) => this.#logUnsettled(id, error),
    );
  }

  #abort(id: string, shards: readonly number[]): void {
    for (const shard of shards)
      this.#shard(shard)
        .abort(id)
        .catch((error: unknown) => this.#logUnsettled(id, error));
  }

  /** Many at a time: a command for each would cost as much as the decision itself. */
  #forget(primaryShard: number, id: string): void {
    const gathered = this.#known.get(primaryShard);
    if (gathered !== undefined) {
      gathered.push(id);
      return;
    }
    const ids = [id];
    this.#known.set(primaryShard, ids);
    this.#writeSets.env.timers.after(gatherMs, () => {
      this.#known.delete(primaryShard);
      this.#shard(primaryShard)
        .forget(ids)
        .catch((error: unknown) => this.#logUnsettled(id, error));
    });
  }

  /** The shards ask each other later. */
  #logUnsettled(transaction: string, error: unknown): void {
    this.#writeSets.env.log.write('debug', 'a transaction over several shards is settled later', {
      transaction,
      reason: String(error),
    });
  }

  #shard(id: number): Shard {
    return this.#writeSets.shards.get(id)!;
  }
}

/** Shorter than what a resolver takes for left over. */
const gatherMs = 100;

/** The shard that keeps the answer of an idempotency key, else the one with the most writes. */
function primaryShardOf(writeSets: ReadonlyMap<number, ShardWriteSet>): number {
  let best: { readonly shard: number; readonly weight: number } | undefined;
  for (const [shard, writeSet] of writeSets) {
    const writes = writeSet.records.length + writeSet.entries.length;
    const weight =
      writeSet.idempotencyRecords.length > 0 ? Infinity : writesAnything(writeSet) ? writes + 1 : 0;
    if (best === undefined || weight > best.weight) best = { shard, weight };
  }
  return best!.shard;
}

/** What became of a prepare may be unknown; the transaction was not decided, and so not done. */
function notDone(error: unknown): unknown {
  if (!hasCode(error, 'UNKNOWN_OUTCOME')) return error;
  return themisError('WRITE_CONFLICT', {
    message: `the transaction was not committed because a shard changed its leader meanwhile; run it again`,
    cause: error,
  });
}
