import { isThemisError, readTextFile, replaceTextFile, type Disk } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import { shardName } from '@themisdb/sharding';
import type { ClusterState } from '../state/cluster-state.ts';
import type { ManagerSettings } from '../state/settings.ts';
import { memberRefused } from '../state/errors.ts';
import type { SignedOperation } from './shard-guard.ts';

export interface AdmissionsDeps {
  readonly settings: Pick<ManagerSettings, 'autoReshard'> & { readonly join: boolean };
  /** Absent for an in-memory database. */
  readonly disk: Disk | undefined;
  /**
   * Returns the members according to the log of shard 1, or undefined while this node is not one of
   * them.
   */
  readonly members: () => readonly number[] | undefined;
  /**
   * Verifies a signed request against this node's certificate authorities and revocations. Throws if it
   * is invalid.
   */
  readonly read: (signedRequest: string) => SignedOperation;
  readonly onVerified: (operation: SignedOperation) => void;
}

interface Admitted {
  /** The version of the cluster state that last changed this record. */
  version: number;
  nodes: number[];
  shards: number;
  /** The ids of the signed requests that have been used, to prevent replay. */
  orders: string[];
}

const file = 'admitted';

/**
 * The nodes and shards that this node accepts as part of a secured cluster. They are those that existed when
 * this node joined, plus those added since by an operator's signed request that this node has verified.
 *
 * The list is stored in the node's own data folder, where the manager cannot change it. As a result, a signed
 * request cannot be replayed, and a node stays admitted even if the operator who added it is later revoked.
 */
export class Admissions {
  /** The reason why this node refuses to open the newest shards in the cluster state. */
  refusal: string | undefined;
  readonly #deps: AdmissionsDeps;
  #admitted: Admitted | undefined;
  /** The last signed request seen for each node, and the reason if it was rejected. */
  #seen = new Map<number, { readonly signedRequest: string; readonly fault: string | undefined }>();

  constructor(deps: AdmissionsDeps) {
    this.#deps = deps;
  }

  /**
   * Verifies the new nodes and shards in `state`, and resolves with the number of shards to open. Calls
   * must not overlap.
   */
  async review(state: ClusterState, shardsOpen: number): Promise<number> {
    const { disk, members, settings } = this.#deps;
    const before = (this.#admitted ??= await this.#load());
    const found = members();
    if (before === undefined && found === undefined) return state.shards;
    if (before !== undefined && state.version < before.version) return shardsOpen;
    const next: Admitted = {
      version: before?.version ?? 0,
      nodes: [...(before?.nodes ?? [...found!, ...state.lost])],
      shards: Math.max(before?.shards ?? (settings.join ? state.shards : 0), shardsOpen),
      orders: [...(before?.orders ?? [])],
    };
    const seen = new Map(this.#seen);
    for (const [key, signedRequest] of Object.entries(state.admissions ?? {})) {
      const id = Number(key);
      if (
        signedRequest === undefined ||
        (seen.get(id)?.signedRequest === signedRequest && next.nodes.includes(id))
      )
        continue;
      seen.set(id, {
        signedRequest,
        fault: faultOf(() => this.#admitNode(next, id, signedRequest)),
      });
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

  /** @throws MEMBER_CHANGE_REFUSED unless the node was admitted as of the last review. */
  mustInclude(id: number): void {
    if (this.#admitted?.nodes.includes(id) !== true)
      throw notAdmitted(id, this.#seen.get(id)?.fault);
  }

  #admitNode(admitted: Admitted, id: number, signedRequest: string): void {
    const operation = this.#deps.read(signedRequest);
    if (operation.type !== 'members' || operation.comes !== id) throw wrongOperation();
    this.#useUp(admitted, operation);
    if (!admitted.nodes.includes(id)) admitted.nodes.push(id);
  }

  #admitShards(
    admitted: Admitted,
    { shards, initialVoters = [], shardOrders = {} }: ClusterState,
  ): void {
    const { settings } = this.#deps;
    if (shards <= admitted.shards) return;
    const unknownNode = initialVoters.find((id) => !admitted.nodes.includes(id));
    if (unknownNode !== undefined) throw notAdmitted(unknownNode);
    if (settings.autoReshard === 'all') admitted.shards = shards;
    while (admitted.shards < shards) {
      // Shards are numbered without gaps, so a request for the last shard covers all earlier ones.
      if (faultOf(() => this.#admitShard(admitted, shards, shardOrders[shards])) === undefined)
        return;
      const shard = admitted.shards + 1;
      const fault = faultOf(() => this.#admitShard(admitted, shard, shardOrders[shard]));
      if (fault !== undefined)
        throw memberRefused(
          `no operator has authorized ${shardName(shard)} (${fault}): run themisdb add-shard --shard-id ${shardName(shards)}`,
        );
    }
  }

  #admitShard(admitted: Admitted, shard: number, signedRequest: string | undefined): void {
    if (signedRequest === undefined) throw memberRefused('there is no signature');
    const operation = this.#deps.read(signedRequest);
    const adds =
      operation.type === 'add-shard' || operation.type === 'split' || operation.type === 'place';
    if (!adds || (operation.to ?? admitted.shards + 1) !== shard) throw wrongOperation();
    this.#useUp(admitted, operation);
    admitted.shards = shard;
  }

  #useUp({ orders }: Admitted, operation: SignedOperation): void {
    if (orders.includes(operation.id))
      throw memberRefused(`the signed request ${operation.id} was already used`);
    orders.push(operation.id);
    this.#deps.onVerified(operation);
  }

  async #load(): Promise<Admitted | undefined> {
    const { disk } = this.#deps;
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

function wrongOperation(): Error {
  return memberRefused('the request was signed for a different operation');
}

function notAdmitted(id: number, fault = 'there is no signature'): Error {
  return memberRefused(
    `no operator has authorized node ${id} to join (${fault}): run themisdb node add ${id}, or node remove ${id}`,
  );
}
