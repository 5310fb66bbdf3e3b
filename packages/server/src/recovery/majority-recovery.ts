// Recovery after shards have permanently lost their majority. It needs no leader, so any surviving node runs it:
//
// 1. Survey. Every survivor reports its replicas, and `planRecovery` chooses the most recent one of each shard.
// 2. Fence. Every survivor stores the list of lost nodes, and refuses their messages until they are removed.
// 3. Force. After a second survey, the chosen replicas demote the lost voters (see `forced-quorum.ts` in
//    `replication`). The shards then elect leaders, and the lost nodes can be removed like any others.
//
// Every step can be repeated, so the operator runs the command again after a crash. In a secured cluster, each
// node verifies the operator's signature before steps 2 and 3.
//
// Lost nodes that return together still have a majority of the old membership. Each node therefore contacts its peers
// whenever it connects to them, and stops for good if one of them responds that it was declared lost.

import { isThemisError, type Env, type TimerHandle } from '@themisdb/base';
import type { ClusterNodes } from '@themisdb/cluster';
import { themisError, type RecoveredShard } from '@themisdb/protocol';
import type { Replica } from '@themisdb/replication';
import { msOfTimestamp } from '@themisdb/storage';
import { z } from 'zod';
import type { NodeData } from '../contract/node-data.ts';
import type { SignedRequests } from '../signed-requests/signed-requests.ts';
import { lostNodeSchema, type LostNodes } from './lost-nodes.ts';
import { planRecovery, refused, type SurvivingReplica, type Survivor } from './recovery-plan.ts';

export interface MajorityRecoveryDeps {
  readonly env: Env;
  readonly nodes: ClusterNodes;
  readonly data: Pick<NodeData, 'shards' | 'shardCount' | 'replica'>;
  readonly lostNodes: LostNodes;
  /** Undefined in a cluster without certificates. */
  readonly signedRequests: SignedRequests | undefined;
}

const order = { lost: z.array(z.int()), proof: z.string() };
const stepSchema = z.discriminatedUnion('type', [
  z.object({ type: z.literal('survey') }),
  z.object({ type: z.literal('fence'), ...order }),
  z.object({ type: z.literal('force'), ...order, shard: z.int(), empty: z.array(z.int()) }),
]);
type Step = z.infer<typeof stepSchema>;

const callMsMax = 10_000;
const forceMsMax = 60_000;
const watchMs = 200;

/** Continues a cluster without nodes that are permanently lost. */
export class MajorityRecovery {
  readonly #deps: MajorityRecoveryDeps;
  #timer: TimerHandle | undefined;

  constructor(deps: MajorityRecoveryDeps) {
    this.#deps = deps;
  }

  /**
   * Returns the shards that would be recovered, and changes nothing.
   * @throws MEMBER_CHANGE_REFUSED
   */
  async plan(lost: readonly number[]): Promise<readonly RecoveredShard[]> {
    return (await this.#survey(lost)).shards;
  }

  /**
   * Recovers the shards, and returns them.
   * @param proof The operator's signed request, or an empty text without certificates.
   * @throws MEMBER_CHANGE_REFUSED, REQUEST_TIMEOUT, CONNECTION_FAILED
   */
  async run(lost: readonly number[], proof: string): Promise<readonly RecoveredShard[]> {
    const given = { lost: [...lost], proof };
    const { survivors } = await this.#survey(lost);
    await Promise.all(survivors.map(({ node }) => this.#ask(node, { type: 'fence', ...given })));
    const { shards } = await this.#survey(lost);
    await Promise.all(
      shards.map(({ source, shard, voters, survivors: left }) => {
        const empty = voters.filter((id) => !left.includes(id) && !lost.includes(id));
        return this.#ask(source, { type: 'force', ...given, shard, empty });
      }),
    );
    return shards;
  }

  /** Performs one step for the node that runs the recovery. */
  async perform(body: unknown): Promise<Survivor> {
    const { data: step } = stepSchema.safeParse(body);
    if (step === undefined)
      throw themisError('PROTOCOL_ERROR', { message: 'the step of a recovery is malformed' });
    const { nodes, data, lostNodes } = this.#deps;
    if (step.type !== 'survey') this.#mustBeOrdered(step.lost, step.proof);
    if (step.type === 'fence') {
      for (const { nodeId, replicaId } of data.replica.status().members)
        if (step.lost.includes(nodeId))
          await lostNodes.set(nodeId, { replicaId, proof: step.proof, isRemoved: false });
    }
    if (step.type === 'force') {
      const replica = data.shards.get(step.shard);
      if (replica === undefined || step.lost.some((id) => nodes.isAdmitted(id)))
        throw refused(`node ${nodes.nodeId} is not prepared to recover shard ${step.shard}`);
      // The operator has signed only the lost nodes.
      for (const node of step.empty)
        if (!(await this.#ask(node, { type: 'survey' })).emptyShards.includes(step.shard))
          throw refused(`node ${node} still has its replica of shard ${step.shard}`);
      await replica.forceQuorum({
        lostNodes: step.lost,
        emptyNodes: step.empty,
        timeoutMs: forceMsMax,
      });
    }
    return {
      node: nodes.nodeId,
      shardCount: data.shardCount,
      connected: nodes.ids.filter((id) => nodes.peerOf(id)?.state === 'up'),
      replicas: [...data.shards.values()].flatMap(describe),
      replicaIds: Object.fromEntries(
        [...data.shards].map(([shard, replica]) => [shard, replica.status().replicaId]),
      ),
      emptyShards: [...data.shards].flatMap(([shard, replica]) =>
        replica.status().members.length === 0 ? shard : [],
      ),
    };
  }

  /** Calls `onExpelled`, after storing the fact, if a peer responds that this node was declared lost. */
  watch(onExpelled: () => void): void {
    const { env, nodes } = this.#deps;
    /** The peers that were asked during their present connection. */
    const asked = new Set<number>();
    const round = (): void => {
      this.#timer = env.timers.after(watchMs, round);
      this.#noteRemovals();
      for (const id of nodes.ids) {
        if (nodes.peerOf(id)?.state !== 'up') asked.delete(id);
        else if (!asked.has(id)) {
          asked.add(id);
          void this.#isExpelledBy(id).then((isExpelled) => isExpelled && onExpelled());
        }
      }
    };
    round();
  }

  close(): void {
    this.#timer?.cancel();
  }

  /** Frees the numbers of the lost nodes that have left shard 1, which a node leaves last. */
  #noteRemovals(): void {
    const { data, lostNodes, env } = this.#deps;
    for (const [id, node] of lostNodes.unremoved) {
      const { isMember, members } = data.replica.status();
      if (!isMember || members.some(({ replicaId }) => replicaId === node.replicaId)) continue;
      lostNodes.set(id, { ...node, isRemoved: true }).catch((error: unknown) => {
        env.log.write('warn', 'could not store the list of lost nodes', { reason: String(error) });
      });
    }
  }

  async #isExpelledBy(peer: number): Promise<boolean> {
    const { env, nodes, lostNodes, data } = this.#deps;
    const { data: lost } = lostNodeSchema.safeParse(
      await nodes.peersAt(peer).then(
        () => undefined,
        (error: unknown) => (isThemisError(error) ? error.details['lost'] : undefined),
      ),
    );
    // A new node that has taken the number of a lost one has another replica id.
    if (lost === undefined || lost.replicaId !== data.replica.status().replicaId) return false;
    try {
      this.#mustBeOrdered([nodes.nodeId], lost.proof);
      await lostNodes.set(nodes.nodeId, lost);
      return true;
    } catch (error) {
      if (!isThemisError(error)) throw error;
      const message =
        'a peer claims that this node was declared lost, but this node cannot act on it';
      env.log.write('error', message, { peer, reason: error.message });
      return false;
    }
  }

  #mustBeOrdered(lost: readonly number[], proof: string): void {
    const signed = this.#deps.signedRequests?.readLostNodes(proof) ?? lost;
    if (lost.every((id) => signed.includes(id))) return;
    throw themisError('SIGNATURE_INVALID', {
      message: 'the operator has declared other nodes lost',
    });
  }

  async #survey(
    lost: readonly number[],
  ): Promise<{ survivors: Survivor[]; shards: ReturnType<typeof planRecovery> }> {
    const { nodes, lostNodes } = this.#deps;
    const unknown = lost.find((id) => !nodes.memberIds.includes(id) && !lostNodes.has(id));
    if (unknown !== undefined)
      throw refused(
        `node ${unknown} is not a member; the members are ${nodes.memberIds.join(', ')}`,
      );
    const reachable = nodes.memberIds.filter(
      (id) => id === nodes.nodeId || nodes.peerOf(id)?.state === 'up',
    );
    const survivors = await Promise.all(
      reachable.map((node) => this.#ask(node, { type: 'survey' })),
    );
    const shards = planRecovery(survivors, lost);
    // A repeated recovery may find nothing left to force.
    if (shards.length === 0 && !lostNodes.unremoved.some(([id]) => lost.includes(id)))
      throw refused(
        'every shard still has a majority, so no recovery is needed; use themisdb node remove',
      );
    return { survivors, shards };
  }

  async #ask(node: number, step: Step): Promise<Survivor> {
    const { nodes } = this.#deps;
    if (node === nodes.nodeId) return this.perform(step);
    const deadlineMs = callMsMax + (step.type === 'force' ? forceMsMax : 0);
    return (await nodes.reportAt(node, { report: 'recoveryStep', step }, deadlineMs)) as Survivor;
  }
}

function describe(replica: Replica): SurvivingReplica[] {
  const { shard, nodeId: node, members, isMember, role, nextReplica } = replica.status();
  if (!isMember || role === 'failed') return [];
  return [
    {
      shard,
      node,
      nextReplica,
      ...replica.logPositions(),
      voters: members.filter(({ isVoter }) => isVoter).map(({ nodeId }) => nodeId),
      members: members.map(({ nodeId }) => nodeId),
      lastWriteMs: msOfTimestamp(replica.store.lastCommit),
    },
  ];
}
