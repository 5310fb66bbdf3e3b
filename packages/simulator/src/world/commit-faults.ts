import { isThemisError, type Prng } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import type { Shard } from '@themisdb/storage';
import type { WatchedServer } from './watched-server.ts';
import { overriding } from './shard-calls.ts';
import type { World } from './world.ts';

const heldMsMax = 150;
const transferMsMax = 500;

/**
 * Faults aimed at the steps of two-phase commit, which last milliseconds and are seldom hit by chance. A
 * step is delayed, the leader changes just before it, its response is lost, or it is sent to a deposed
 * leader.
 */
export class CommitFaults {
  readonly #world: World;
  readonly #prng: Prng;
  /** The unwrapped connections from each node to each shard, which inject no faults. */
  readonly #plain = new Map<string, Shard>();

  constructor(world: World) {
    this.#world = world;
    this.#prng = world.prng('fault at commits');
  }

  injectCommitFaults(shard: Shard, node: WatchedServer): Shard {
    if (this.#world.settings.commitFaultPercent === 0) return shard;
    this.#plain.set(`${node.id} ${shard.id}`, shard);
    const hold = (): Promise<void> => node.env.timers.sleep(heldMsMax * this.#prng.float());
    return overriding(shard, {
      open: async (...given) => {
        const state = await shard.open(...given);
        // Change the leader after a read. The new leader can learn of the read timestamp only from the log.
        if (this.#strikes(1 / 4)) void this.#transfer(shard.id, node);
        return state;
      },
      expect: async () => {
        if (this.#strikes(3)) await hold();
        return shard.expect();
      },
      prepare: async (...given) => {
        if (this.#strikes()) await this.#transfer(shard.id, node);
        return shard.prepare(...given);
      },
      decide: async (id, decision) => {
        // Delay this step, so that other transactions run into the locks on the prepared shards.
        if (this.#strikes(3)) await node.env.timers.sleep(50 * this.#prng.float());
        if (this.#strikes()) await shard.outcome(id).catch(ignoreRefusal);
        if (this.#strikes()) {
          const leader = this.#world.leader(shard.id)?.node.id;
          await this.#transfer(shard.id, node);
          await shard.outcome(id).catch(ignoreRefusal);
          await this.#transfer(shard.id, node, leader);
        }
        const version = await shard.decide(id, decision);
        this.#askDeposed(shard.id, (old) => old.outcome(id));
        this.#askDeposed(shard.id, (old) => old.latest());
        for (const other of decision.others)
          this.#askDeposed(other, (old) => old.commitPrepared(id, version));
        if (!this.#strikes()) return version;
        throw themisError('UNKNOWN_OUTCOME', { message: 'the response was lost' });
      },
      commitPrepared: async (id, version) => {
        if (this.#strikes(3)) await hold();
        return shard.commitPrepared(id, version);
      },
    });
  }

  #strikes(weight = 1): boolean {
    const { isCalm, settings } = this.#world;
    return !isCalm && this.#prng.chance((weight * settings.commitFaultPercent) / 100);
  }

  /**
   * Transfers the leadership of a shard, with or without a handover. It waits on the requesting node's timers, so that it stops if
   * that node dies.
   */
  async #transfer(shard: number, requester: WatchedServer, to?: number): Promise<void> {
    const world = this.#world;
    const old = world.leader(shard);
    if (old === undefined || old.node.id === to) return;
    const { handover } = old.replica.store.participant;
    // The successor then inherits nothing, as after an election, which would take much longer.
    if (this.#prng.chance(0.5)) handover.begin = () => Promise.resolve();
    old.node.ask(() => old.replica.transferLeadership(to)).catch(() => undefined);
    const endMs = world.nowMs + transferMsMax;
    while (world.nowMs < endMs && (world.leader(shard) ?? old).node === old.node)
      await requester.env.timers.sleep(2);
    Reflect.deleteProperty(handover, 'begin');
  }

  #askDeposed(shard: number, ask: (old: Shard) => Promise<unknown>): void {
    const leader = this.#world.leader(shard)?.node;
    for (const node of this.#world.running()) {
      const old = this.#plain.get(`${node.id} ${shard}`);
      if (
        old === undefined ||
        node === leader ||
        node.replicas.get(shard)!.status().role !== 'leader'
      )
        continue;
      this.#world.marks.hit('a deposed leader was asked about a transaction');
      ask(old).catch(ignoreRefusal);
    }
  }
}

function ignoreRefusal(error: unknown): void {
  if (!isThemisError(error)) throw error;
}
