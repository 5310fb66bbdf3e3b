import { hasCode, type Env } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import type { Shard } from '../contract/shard.ts';
import type { Timestamp } from '../contract/transaction.ts';
import { encodePart, writesAnything, type Part } from '../participant/part.ts';
import { wasRefused } from '../participant/rules.ts';

export interface CommitterParts {
  readonly env: Pick<Env, 'log' | 'timers'>;
  readonly shards: ReadonlyMap<number, Shard>;
}

/**
 * Commits transactions over several shards. One shard decides; the others prepare first, so that nothing can
 * keep them from following. If this node fails in between, the shards settle it among themselves: see `Resolver`.
 */
export class Committer {
  readonly #parts: CommitterParts;
  /** Decided transactions of which all shards know, by the shard that decided them. */
  readonly #known = new Map<number, string[]>();

  constructor(parts: CommitterParts) {
    this.#parts = parts;
  }

  /** WRITE_CONFLICT, NOT_LEADER: it was not done and never will be. UNKNOWN_OUTCOME. */
  async commit(
    parts: ReadonlyMap<number, Part>,
    decider: number = deciderOf(parts),
  ): Promise<Timestamp> {
    const encoded = new Map([...parts].map(([shard, part]) => [shard, encodePart(part)]));
    if (parts.size === 1) return this.#shard(decider).commit(encoded.get(decider)!);
    const others = [...parts.keys()].filter((shard) => shard !== decider);
    const id = await this.#shard(decider).expect();
    const after = await this.#prepare(id, decider, others, encoded);
    let version: Timestamp;
    try {
      version = await this.#shard(decider).decide(id, encoded.get(decider)!, { others, after });
    } catch (error) {
      if (wasRefused(error)) this.#abort(id, others);
      throw error;
    }
    this.#finish({ id, decider, others, version });
    return version;
  }

  /** Resolves to when each of the others was prepared; if one refuses, none stays so. */
  async #prepare(
    id: string,
    decider: number,
    others: readonly number[],
    encoded: ReadonlyMap<number, Uint8Array>,
  ): Promise<readonly Timestamp[]> {
    const answers = await Promise.allSettled(
      others.map((shard) => this.#shard(shard).prepare(id, decider, encoded.get(shard)!)),
    );
    const refusals = answers.filter((answer) => answer.status === 'rejected');
    if (refusals.length === 0) return answers.map((answer) => (answer as { value: bigint }).value);
    // The deciding shard, too: a request to prepare may still arrive, and would wait for it.
    this.#abort(id, [...others, decider]);
    const reasons = refusals.map(({ reason }) => reason as unknown);
    // Nothing was decided in any case. A defect is told first, then a shard that is down: running again would not help.
    const worst = reasons.find(
      (reason) => !wasRefused(reason) && !hasCode(reason, 'UNKNOWN_OUTCOME'),
    );
    const withCode = (code: string): unknown => reasons.find((reason) => hasCode(reason, code));
    throw worst ?? withCode('NO_LEADER') ?? withCode('WRITE_CONFLICT') ?? notDone(reasons[0]);
  }

  /** In the background: the client has its answer, and readers wait for what is prepared. */
  #finish(decided: {
    readonly id: string;
    readonly decider: number;
    readonly others: readonly number[];
    readonly version: Timestamp;
  }): void {
    const { id, decider, others, version } = decided;
    const all = others.map((shard) => this.#shard(shard).finish(id, version));
    Promise.all(all).then(
      () => this.#forget(decider, id),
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
  #forget(decider: number, id: string): void {
    const gathered = this.#known.get(decider);
    if (gathered !== undefined) {
      gathered.push(id);
      return;
    }
    const ids = [id];
    this.#known.set(decider, ids);
    this.#parts.env.timers.after(gatherMs, () => {
      this.#known.delete(decider);
      this.#shard(decider)
        .forget(ids)
        .catch((error: unknown) => this.#logUnsettled(id, error));
    });
  }

  /** The shards ask each other later. */
  #logUnsettled(transaction: string, error: unknown): void {
    this.#parts.env.log.write('debug', 'a transaction over several shards is settled later', {
      transaction,
      reason: String(error),
    });
  }

  #shard(id: number): Shard {
    return this.#parts.shards.get(id)!;
  }
}

/** Shorter than what a resolver takes for left over. */
const gatherMs = 100;

/** The shard that keeps the answer of an idempotency key, else the one with the most writes. */
function deciderOf(parts: ReadonlyMap<number, Part>): number {
  let best: { readonly shard: number; readonly weight: number } | undefined;
  for (const [shard, part] of parts) {
    const writes = part.records.length + part.entries.length;
    const weight = part.answers.length > 0 ? Infinity : writesAnything(part) ? writes + 1 : 0;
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
