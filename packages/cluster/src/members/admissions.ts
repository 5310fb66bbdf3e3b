import { isThemisError, readTextFile, replaceTextFile, type Disk } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import { shardName } from '@themisdb/sharding';
import type { ClusterState } from '../manager/cluster-state.ts';
import type { ManagerSettings } from '../manager/context.ts';
import { memberRefused } from '../manager/growth.ts';
import type { Ordered } from '../shards/shard-guard.ts';

export interface AdmissionsParts {
  readonly settings: Pick<ManagerSettings, 'shards' | 'autoReshard'>;
  /** Absent for data in memory. */
  readonly disk: Disk | undefined;
  /** The members according to the manager's log; undefined while this node is not among them. */
  readonly members: () => readonly number[] | undefined;
  /** Verifies a signed order by this node's authorities and revocations. Throws if it does not count. */
  readonly read: (proof: string) => Ordered;
  readonly onVerified: (order: Ordered) => void;
}

interface Admitted {
  /** The version of the state that last changed this record. */
  version: number;
  nodes: number[];
  shards: number;
  /** The ids of the orders that were used up. */
  orders: string[];
}

const file = 'admitted.json';

/**
 * The nodes and shards that this node accepts as part of a secured cluster: those that it found when it became a
 * member, and those for which it has verified an order since. The record is in the node's own folder, where no manager
 * writes. So an order counts once, and what it added stays when its operator is revoked.
 */
export class Admissions {
  /** Why this node does not open the newest shards of the state. */
  refusal: string | undefined;
  readonly #parts: AdmissionsParts;
  #admitted: Admitted | undefined;
  /** The last order that was seen for each node, and what was wrong with it. */
  #seen = new Map<number, { readonly proof: string; readonly fault: string | undefined }>();

  constructor(parts: AdmissionsParts) {
    this.#parts = parts;
  }

  /** Verifies what is new in a state, and resolves with the number of shards to have open. Calls must not overlap. */
  async review(state: ClusterState, shardsOpen: number): Promise<number> {
    const { disk, members } = this.#parts;
    const before = (this.#admitted ??= await this.#load());
    const found = members();
    if (before === undefined && found === undefined) return state.shards;
    if (before !== undefined && state.version < before.version) return shardsOpen;
    const next: Admitted = {
      version: before?.version ?? 0,
      nodes: [...(before?.nodes ?? [...found!, ...state.lost])],
      shards: Math.max(before?.shards ?? 0, shardsOpen),
      orders: [...(before?.orders ?? [])],
    };
    const seen = new Map(this.#seen);
    for (const [key, proof] of Object.entries(state.admissions ?? {})) {
      const id = Number(key);
      if (proof === undefined || (seen.get(id)?.proof === proof && next.nodes.includes(id)))
        continue;
      seen.set(id, { proof, fault: faultOf(() => this.#admitNode(next, id, proof)) });
    }
    next.nodes = next.nodes.filter(
      (id) =>
        (found?.includes(id) ?? true) || !state.leaving.includes(id) || state.lost.includes(id),
    );
    const fault = faultOf(() => this.#admitShards(next, state));
    if (JSON.stringify(next) !== JSON.stringify(before)) {
      next.version = state.version;
      if (disk !== undefined) await replaceTextFile(disk, file, JSON.stringify(next));
    }
    this.#admitted = next;
    this.#seen = seen;
    this.refusal = fault;
    return Math.min(next.shards, state.shards);
  }

  /** MEMBER_CHANGE_REFUSED unless the node was admitted at the last review. */
  mustInclude(id: number): void {
    if (this.#admitted?.nodes.includes(id) !== true)
      throw notAdmitted(id, this.#seen.get(id)?.fault);
  }

  #admitNode(admitted: Admitted, id: number, proof: string): void {
    const order = this.#parts.read(proof);
    if (order.type !== 'members' || order.comes !== id) throw otherOrder();
    this.#useUp(admitted, order);
    if (!admitted.nodes.includes(id)) admitted.nodes.push(id);
  }

  #admitShards(
    admitted: Admitted,
    { shards, founders = [], shardOrders = {} }: ClusterState,
  ): void {
    const { settings } = this.#parts;
    if (shards <= admitted.shards) return;
    const stranger = founders.find((id) => !admitted.nodes.includes(id));
    if (stranger !== undefined) throw notAdmitted(stranger);
    const configured = settings.autoReshard ? shards : Math.min(shards, settings.shards);
    admitted.shards = Math.max(admitted.shards, configured);
    while (admitted.shards < shards) {
      // Shards are numbered without gaps, so an order that names the last one stands for all.
      if (faultOf(() => this.#admitShard(admitted, shards, shardOrders[shards])) === undefined)
        return;
      const shard = admitted.shards + 1;
      const fault = faultOf(() => this.#admitShard(admitted, shard, shardOrders[shard]));
      if (fault !== undefined)
        throw memberRefused(
          `no operator has ordered ${shardName(shard)} (${fault}): run themisdb add-shard --shard-id ${shardName(shards)}`,
        );
    }
  }

  #admitShard(admitted: Admitted, shard: number, proof: string | undefined): void {
    if (proof === undefined) throw memberRefused('there is no signature');
    const order = this.#parts.read(proof);
    const adds = order.type === 'add-shard' || order.type === 'split';
    if (!adds || (order.to ?? admitted.shards + 1) !== shard) throw otherOrder();
    this.#useUp(admitted, order);
    admitted.shards = shard;
  }

  #useUp({ orders }: Admitted, order: Ordered): void {
    if (orders.includes(order.id)) throw memberRefused(`the order ${order.id} was used before`);
    orders.push(order.id);
    this.#parts.onVerified(order);
  }

  async #load(): Promise<Admitted | undefined> {
    const { disk } = this.#parts;
    const text = disk && (await readTextFile(disk, file));
    if (text === undefined) return undefined;
    try {
      const { version, nodes, shards, orders } = JSON.parse(text) as Admitted;
      return { version, nodes: [...nodes], shards, orders: [...orders] };
    } catch {
      throw themisError('FORMAT_UNKNOWN', {
        message: `the file ${file} in the data folder is damaged: copy it from another node`,
      });
    }
  }
}

function faultOf(check: () => void): string | undefined {
  try {
    check();
    return undefined;
  } catch (error) {
    if (!isThemisError(error)) throw error;
    return error.message;
  }
}

function otherOrder(): Error {
  return memberRefused('the order was signed for something else');
}

function notAdmitted(id: number, fault = 'there is no signature'): Error {
  return memberRefused(
    `no operator has ordered node ${id} to join (${fault}): run themisdb node add ${id}, or node remove ${id}`,
  );
}
