import { isThemisError } from '@themisdb/base';
import { confStateOf } from '@themisdb/raft';
import type { ReplicaContext } from './context.ts';
import { changeRefused } from './errors.ts';
import type { Reads } from './reads.ts';

/** Transfers leadership to another replica: on request, at shutdown, and when this node is overloaded. */
export class LeadershipTransfer {
  readonly #context: ReplicaContext;
  readonly #reads: Reads;

  constructor(context: ReplicaContext, reads: Reads) {
    this.#context = context;
    this.#reads = reads;
  }

  /** See `Replica.transferLeadership`. */
  async transfer(toNode: number | undefined, isOptional: boolean): Promise<boolean> {
    const { state, group, nodeId, machine, mustRun } = this.#context;
    mustRun();
    if (state.leading === undefined || toNode === nodeId) return true;
    const target = toNode === undefined ? this.#bestSuccessor() : group.replicaOn(toNode);
    if (target === undefined)
      throw refused(
        toNode === undefined ? 'no other voter is reachable' : `node ${toNode} is not a member`,
      );
    return await machine.afterLocks(
      () => this.#transferTo(target, toNode === undefined),
      isOptional,
    );
  }

  async #transferTo(target: number, needsActiveTarget = false): Promise<void> {
    const { env, timing, state, group, mustRun } = this.#context;
    mustRun();
    if (state.leading === undefined) return;
    this.#offer(target);
    const endMs = env.clock.monotonicMs() + 2 * timing.electionMs;
    while (state.leading !== undefined) {
      // When a whole cluster is stopped, the successor goes away too, and each shard would wait in turn.
      const isGone = needsActiveTarget && !group.isActive(target);
      if (isGone || env.clock.monotonicMs() > endMs)
        throw refused(`node ${group.nodeOf(target)} did not take over`);
      await env.timers.sleep(timing.tickMs / 4);
      mustRun();
    }
  }

  /**
   * Offers leadership to the most up-to-date voter after the event loop was blocked for longer than an
   * election timeout. Messages that arrived during the stall have not been read yet, so all peers would look
   * silent. Their activity is therefore judged as of `sinceMs`, the start of the stall.
   */
  afterStall(sinceMs: number): void {
    const { env, state, group, shard, machine, fail } = this.#context;
    const successor = state.leading === undefined ? undefined : this.#bestSuccessor(sinceMs);
    if (successor === undefined) return;
    const transfer = (): Promise<void> => {
      env.log.write('warn', 'the event loop stalled; transferring leadership', {
        shard,
        to: group.nodeOf(successor),
      });
      return this.#transferTo(successor);
    };
    machine.afterLocks(transfer, true).catch((error: unknown) => {
      if (!isThemisError(error)) fail(error);
    });
  }

  /**
   * Offers leadership to a replica. The target may take over at any later time in this term, so lease reads
   * are disabled for the rest of the term.
   */
  #offer(target: number): void {
    const { state, step } = this.#context;
    state.offeredTerm = state.term;
    this.#reads.endLease();
    step((core) => core.transferLeader(target));
  }

  #bestSuccessor(asOfMs?: number): number | undefined {
    const { core, group, log } = this.#context;
    const { progress, config } = core.status();
    const others = confStateOf(config).voters.filter(
      (id) => id !== log.state.replicaId && group.isActive(id, asOfMs),
    );
    return others.sort((a, b) => progress.get(b)!.match - progress.get(a)!.match)[0];
  }
}

function refused(why: string): Error {
  return changeRefused(`leadership was not transferred: ${why}`);
}
