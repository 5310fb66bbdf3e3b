import { hasCode, type Prng } from '@themisdb/base';
import type { MemberChange } from '@themisdb/replication';
import type { WatchedServer } from './watched-server.ts';
import type { World } from './world.ts';

const retryMs = 200;

/**
 * Performs membership changes, one at a time. It replaces replicas that lost their data, and also makes
 * random changes.
 */
export class Repairs {
  readonly #world: World;
  readonly #damaged = new Set<WatchedServer>();
  #last: Promise<void> = Promise.resolve();
  #isBusy = false;

  constructor(world: World) {
    this.#world = world;
    world.onDamaged = (node) => this.damaged(node, 'stays away');
  }

  /** Resolves when nothing is left to repair. */
  async done(): Promise<void> {
    for (let last; last !== this.#last;) {
      last = this.#last;
      await last;
    }
  }

  /**
   * Whether the node may lose its data: only one node at a time, and only if the others still form a
   * majority.
   */
  mayDamage(node: WatchedServer): boolean {
    const leader = this.#world.leader();
    const nodes = [...this.#world.nodes.values()];
    if (leader === undefined || this.#isBusy || nodes.some(({ isDamaged }) => isDamaged))
      return false;
    const voters = leader.replica.status().members.filter(({ isVoter }) => isVoter);
    return (
      voters.length >= 3 &&
      voters.some(({ nodeId }) => nodeId === node.id) &&
      voters.every(({ nodeId }) => this.#world.nodes.get(nodeId)?.isGone === false)
    );
  }

  isReplacing(node: WatchedServer): boolean {
    return this.#damaged.has(node) || node.isGone;
  }

  /** Replaces a damaged node. Meanwhile it may come back empty under its old id. */
  damaged(node: WatchedServer, how: 'comes back' | 'stays away'): void {
    if (this.#damaged.has(node)) return;
    this.#damaged.add(node);
    if (how === 'comes back') node.start();
    this.#queue(async () => {
      await this.#world.sleep(how === 'comes back' ? 3000 : 500);
      await this.#replace(node);
      this.#damaged.delete(node);
    });
  }

  async churn(prng: Prng): Promise<void> {
    if (this.#isBusy || this.#damaged.size > 0) return;
    const leader = this.#world.leader();
    if (leader === undefined) return;
    const voters = leader.replica.status().members.filter(({ isVoter }) => isVoter);
    const node = this.#world.nodes.get(prng.pick(voters).nodeId)!;
    const isMore = voters.length > this.#world.settings.nodes;
    if (prng.chance(0.3)) this.#queue(() => this.#readd(node));
    else if (prng.chance(0.6)) this.#queue(() => this.#replace(node));
    else if (isMore) this.#queue(() => this.#remove(node));
    else this.#queue(() => this.#add());
    await this.#last;
  }

  #queue(work: () => Promise<void>): void {
    this.#last = this.#last.then(async () => {
      this.#isBusy = true;
      await work();
      this.#isBusy = false;
    });
  }

  async #replace(node: WatchedServer): Promise<void> {
    // Another change may have removed it meanwhile.
    if (node.isGone) return;
    const joiner = this.#world.addJoiner();
    joiner.start();
    await this.#change({ type: 'replace', nodeId: node.id, by: joiner.id }, (voters) => {
      return voters.has(joiner.id) && !voters.has(node.id);
    });
    this.#world.marks.hit('replica replaced');
    await this.#retire(node);
  }

  /** Removes the node from the group and adds it again with its old data. */
  async #readd(node: WatchedServer): Promise<void> {
    if (node.isGone) return;
    await this.#change({ type: 'remove', nodeId: node.id }, (voters) => !voters.has(node.id));
    await this.#change({ type: 'add', nodeId: node.id }, (voters) => voters.has(node.id));
    this.#world.marks.hit('replica removed and added again');
  }

  async #add(): Promise<void> {
    const joiner = this.#world.addJoiner();
    joiner.start();
    await this.#change({ type: 'add', nodeId: joiner.id }, (voters) => voters.has(joiner.id));
    this.#world.marks.hit('replica added');
  }

  async #remove(node: WatchedServer): Promise<void> {
    if (node.isGone) return;
    await this.#change({ type: 'remove', nodeId: node.id }, (voters) => !voters.has(node.id));
    this.#world.marks.hit('replica removed');
    await this.#retire(node);
  }

  /** A removed node keeps running for a while, and must not disturb the others. */
  async #retire(node: WatchedServer): Promise<void> {
    await this.#world.sleep(1000);
    node.stop('kill');
    node.isGone = true;
    node.isDamaged = false;
  }

  async #change(
    change: MemberChange,
    isDone: (voters: ReadonlySet<number>) => boolean,
  ): Promise<void> {
    for (const shard of this.#world.shards) await this.#changeIn(shard, change, isDone);
  }

  async #changeIn(
    shard: number,
    change: MemberChange,
    isDone: (voters: ReadonlySet<number>) => boolean,
  ): Promise<void> {
    for (;;) {
      const leader = this.#world.leader(shard);
      if (leader !== undefined) {
        const { replica } = leader;
        const attempt = leader.node.ask(
          (one) => one.changeMembers(change, { timeoutMs: 10_000 }),
          shard,
        );
        // Wait with a timeout, because a leader that dies never responds.
        const outcome = await Promise.race([
          attempt.then(
            () => undefined,
            (error: unknown) => error,
          ),
          this.#world.until(() => leader.node.replicas.get(shard) !== replica, 15_000),
        ]);
        this.#world.note(`${JSON.stringify(change)} at ${leader.node.id}: ${String(outcome)}`);
        if (outcome !== undefined && outcome !== true && outcome !== false)
          this.#mustBeKnown(outcome);
        const strong = this.#world.leader(shard)?.replica.status().members ?? [];
        const voters = strong.filter(({ isVoter }) => isVoter).map(({ nodeId }) => nodeId);
        if (voters.length > 0 && isDone(new Set(voters)) && outcome === undefined) return;
        if (hasCode(outcome, 'MEMBER_CHANGE_REFUSED') && isDone(new Set(voters))) return;
      }
      await this.#world.sleep(retryMs);
    }
  }

  #mustBeKnown(error: unknown): void {
    const known = [
      'NOT_LEADER',
      'MEMBER_CHANGE_REFUSED',
      'REQUEST_TIMEOUT',
      'STORE_FAILED',
      'SHUTTING_DOWN',
    ] as const;
    if (!hasCode(error, ...known))
      this.#world.violations.report('member changes end in known ways', String(error));
  }
}
