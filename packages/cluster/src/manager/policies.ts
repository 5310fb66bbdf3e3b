import { isThemisError } from '@themisdb/base';
import { homeAt, shardName } from '@themisdb/sharding';
import { byHome, CatalogIndex, liesWithNamespace, type CollectionInfo } from '@themisdb/catalog';
import { scatteredIndexOf, whyUnconfined } from '../placement/confinement.ts';
import type { PlacedNode } from '../placement/next-move.ts';
import {
  dedicationOf,
  mayOwn,
  overlaps,
  partsOf,
  rangeOfSubject,
  subjectText,
  type OwnedPart,
} from '../placement/policy-moves.ts';
import { survivesLoss, violationOf, whyImpossible } from '../placement/rule-checks.ts';
import type { Survey } from '../placement/survey.ts';
import {
  moveOf,
  runningJob,
  type ClusterState,
  type Policy,
  type PolicySubject,
} from '../state/cluster-state.ts';
import { moveRefused } from '../state/errors.ts';
import { isSameRule, mayStore, type PlacementRule } from '../state/placement-rule.ts';
import { membersOf } from '../state/shard-directory.ts';
import type { ManagerContext } from './context.ts';
import { addShard, addShardMsMax } from './growth.ts';
import type { Jobs } from './jobs.ts';
import { PeriodicTask } from './periodic-task.ts';

const withScatteredIndex = CatalogIndex.where((each) => scatteredIndexOf(each) !== undefined);

export interface PolicyStatus extends Pick<Policy, 'subject' | 'rule'> {
  /** The shards that own the policy's tokens. */
  readonly shards: readonly number[];
  /** Why the policy is not met. */
  readonly problem: string | undefined;
}

/** The cluster state is one value, which every node copies after each change. */
const policiesMax = 1000;

/**
 * Meets placement policies. A policy binds a token range to a rule, and a shard can be dedicated to a rule.
 *
 * 1. `set` stores the policy in the cluster state. That write is the commit point.
 * 2. If no shard is dedicated to the rule, one is added, with its first voters in the right regions.
 * 3. An ordinary job moves the range there. `Placer` and `LeaderSpread` keep each shard within its rule.
 * 4. If the rule confines the data, every node then purges deleted data from its files.
 *
 * Each step is derived from the cluster state, the shard map and a survey, so any later manager continues.
 *
 * Invariants:
 * 1. Policies on the same range have equal rules.
 * 2. No job starts that takes a range from a shard that may own it to one that may not (`mustRespectPolicies`).
 * 3. A policy needs at most one new shard and one job, which is all that its signed request authorizes.
 */
export class Policies {
  readonly task: PeriodicTask;
  /** The number of policies that were not met in the last round. */
  unmet = 0;
  readonly #context: ManagerContext;
  readonly #jobs: Jobs;
  /** Why the move of a subject could not start in the last round. */
  #obstacles = new Map<string, string>();

  constructor(context: ManagerContext, jobs: Jobs, everyMs: number) {
    this.#context = context;
    this.#jobs = jobs;
    this.task = new PeriodicTask(context, everyMs, (signal) => this.#work(signal));
  }

  /** Adds or replaces a policy. One without a rule removes it. @throws MOVE_REFUSED, with nothing changed. */
  async set(policy: Policy): Promise<void> {
    const { keeper, survey } = this.#context;
    const { subject, rule } = policy;
    const refused = (why: string): Error =>
      moveRefused(`cannot place ${subjectText(subject)}: ${why}`);
    const why = this.#feasibilityOn(this.#nodesOf(await keeper.read(), await survey()))(policy);
    if (why !== undefined) throw refused(why);
    await keeper.change((state) => {
      const { policies = [] } = state;
      const before = policies.find((each) => subjectText(each.subject) === subjectText(subject));
      if ((before ?? rule) === undefined)
        throw moveRefused(
          `there is no policy for ${subjectText(subject)}; themisdb place lists the policies`,
        );
      const others = policies.filter(
        (each) =>
          each !== before && (each.rule !== undefined || !hasSameRange(each.subject, subject)),
      );
      const twin = others.find((each) => hasSameRange(each.subject, subject));
      if (twin !== undefined && rule === undefined) return { ...state, policies: others };
      if (twin !== undefined && !isSameRule(twin.rule, rule))
        throw refused(
          `${subjectText(twin.subject)} has the same token range and a different policy; remove that policy first`,
        );
      const stored = storedFormOf(subject);
      if (
        rule !== undefined &&
        stored !== subject.name &&
        !others.some((each) => each.subject.name === stored)
      )
        throw refused(
          `a uuid column stores this value as ${stored}, so place that; if a text column has the given spelling, place it afterwards`,
        );
      if (others.length >= policiesMax)
        throw refused(`a cluster can have ${policiesMax} policies at most; remove one first`);

      return { ...state, policies: [...others, policy] };
    });
    this.task.restart();
  }

  async status(): Promise<readonly PolicyStatus[]> {
    const { copy, survey } = this.#context;
    if ((copy.state?.policies ?? []).length === 0) return [];
    const seen = await survey();
    return this.#statusOf(copy.state!, seen);
  }

  #statusOf(state: ClusterState, seen: Survey): readonly PolicyStatus[] {
    const nodes = this.#nodesOf(state, seen);
    const whyInfeasible = this.#feasibilityOn(nodes);
    return (state.policies ?? []).map((policy) => {
      const { subject, rule } = policy;
      const shards = this.#shardsOf(state, policy);
      const problem =
        whyInfeasible(policy) ??
        this.#whyNotMoved(state, policy) ??
        (rule && (whyMisplaced(rule, shards, seen, nodes) ?? whyNotPurged(policy, state, seen)));
      return { subject, rule, shards, problem };
    });
  }

  /** A node that was evicted for being unreachable still counts, because it rejoins when it returns. */
  #nodesOf({ leaving, lost }: ClusterState, seen: Survey): readonly PlacedNode[] {
    return seen.placedNodes(leaving.filter((id) => !lost.includes(id)));
  }

  #shardsOf(state: ClusterState, policy: Policy): readonly number[] {
    return [
      ...new Set(partsOf(state, policy, this.#context.ranges.shardMap).map(({ from }) => from)),
    ];
  }

  #strayParts(state: ClusterState, policy: Policy): readonly OwnedPart[] {
    return partsOf(state, policy, this.#context.ranges.shardMap).filter(
      ({ from }) => !mayOwn(state, policy, from),
    );
  }

  /** Returns a function that explains why a policy cannot be met. It does the work that policies share only once. */
  #feasibilityOn(nodes: readonly PlacedNode[]): (policy: Policy) => string | undefined {
    const { ranges, settings } = this.#context;
    const catalog = ranges.catalog();
    const scattering = catalog.lookupStored(withScatteredIndex);
    const byRule = new Map<string, string | undefined>();
    return (policy) => {
      const { subject, rule } = policy;
      if (rule === undefined) return undefined;
      if (subject.type === 'namespace' && !catalog.isColocated(subject.name))
        return catalog.namespaces().includes(subject.name)
          ? `the namespace is not co-located; run themisdb colocate ${subject.name} first`
          : `the namespace does not exist; create it with themisdb colocate ${subject.name}`;
      const [inTheWay] =
        subject.type === 'shard_key'
          ? catalog.lookupStored(byHome, homeAt(rangeOfSubject(subject)))
          : [];
      if (inTheWay !== undefined && !catalog.isColocated(inTheWay.namespace))
        return `the whole tables of the namespace ${inTheWay.namespace} lie in the range of this value, and would move with it; divide them or co-locate the namespace first`;
      const isLeftBehind = ({ info }: { readonly info: CollectionInfo }): boolean =>
        info.namespace === subject.name && !liesWithNamespace(info);
      if (
        subject.type === 'namespace' &&
        rule.only.length > 0 &&
        catalog.dropped.some(isLeftBehind)
      )
        return 'a collection that was dropped before the namespace was co-located still has rows elsewhere; try again when its history has expired';
      const key = JSON.stringify(rule);
      if (!byRule.has(key))
        byRule.set(key, whyImpossible(rule, { nodes, replicas: settings.replicas }));
      return byRule.get(key) ?? scattering.map((each) => whyUnconfined(policy, each)).find(Boolean);
    };
  }

  #whyNotMoved(state: ClusterState, policy: Policy): string | undefined {
    const job = runningJob(state);
    const [stray] = this.#strayParts(state, policy);
    // A job that began under an earlier policy can still take the range away.
    const isLeaving =
      policy.subject.type !== 'default' &&
      job?.moves
        .map(moveOf)
        .some(
          ({ to, range }) =>
            overlaps(range, rangeOfSubject(policy.subject)) && !mayOwn(state, policy, to),
        );
    if (stray === undefined && isLeaving !== true) return undefined;
    if (state.isPaused) return 'moves are paused; run themisdb rebalance resume';
    if (job === undefined)
      return (
        this.#obstacles.get(subjectText(policy.subject)) ??
        `the data is still on ${shardName(stray!.from)}`
      );
    const { problem } = this.#jobs.task;
    return problem === undefined
      ? `job ${job.id} is moving data`
      : `job ${job.id} is waiting: ${problem}`;
  }

  async #work(signal: AbortSignal): Promise<void> {
    const { copy, keeper, survey } = this.#context;
    await this.#releaseShards();
    if ((copy.state?.policies ?? []).length === 0) return void (this.unmet = 0);
    const seen = await survey();
    const state = copy.state!;
    this.unmet = this.#statusOf(state, seen).filter(({ problem }) => problem !== undefined).length;
    const policies = state.policies!.flatMap((policy) => this.#advanced(state, policy, seen) ?? []);
    if (state.policies!.some((policy, n) => policy !== policies[n]))
      await keeper.change((now) => (now.version === state.version ? { ...now, policies } : now));
    const obstacles = new Map<string, string>();
    for (const policy of policies) {
      signal.throwIfAborted();
      if (copy.state!.isPaused || runningJob(copy.state!) !== undefined) break;
      try {
        if (this.#strayParts(state, policy).length > 0) await this.#move(policy, seen, signal);
      } catch (error) {
        // One policy that cannot be met must not hold up the others.
        if (!isThemisError(error)) throw error;
        obstacles.set(subjectText(policy.subject), error.message);
      }
    }
    this.#obstacles = obstacles;
  }

  /** Turns the empty shards of a rule that no policy has any more into ordinary shards. */
  async #releaseShards(): Promise<void> {
    const { copy, keeper, ranges } = this.#context;
    const unusedIn = (state: ClusterState): string | undefined =>
      Object.entries(runningJob(state) ? {} : (state.shardRules ?? {})).find(
        ([shard, rule]) =>
          rule !== undefined &&
          !ranges.shardMap.shards.includes(Number(shard)) &&
          !state.policies?.some((each) => isSameRule(dedicationOf(each), rule)),
      )?.[0];
    if (copy.state === undefined || unusedIn(copy.state) === undefined) return;
    await ranges.refreshMap();
    await keeper.change((state) => {
      const shard = unusedIn(state);
      return shard === undefined
        ? state
        : { ...state, shardRules: { ...state.shardRules, [shard]: undefined } };
    });
  }

  /** Records the progress of a policy whose range has arrived. Returns undefined when a removal is complete. */
  #advanced(state: ClusterState, policy: Policy, seen: Survey): Policy | undefined {
    const { subject, rule, purge } = policy;
    if (this.#whyNotMoved(state, policy) !== undefined) return policy;
    if (rule === undefined) return undefined;
    if (policy.proof !== undefined) return { subject, rule, purge };
    if (rule.only.length === 0) return policy;
    const isConfined = this.#shardsOf(state, policy)
      .flatMap((shard) => membersOf(seen.lastPlacementOf(shard)))
      .every((id) => mayStore(rule, this.#context.nodes.addressOf(id) ?? {}));
    if (!isConfined) return purge === undefined ? policy : { subject, rule };
    if (purge === undefined) {
      // A purge rewrites all files, which a tenant without collections, even dropped ones, is spared.
      const hasData =
        subject.type === 'default' ||
        this.#context.ranges
          .catalog()
          .mayHaveStored(subject.type === 'shard_key' ? 'sharded' : `colocated ${subject.name}`);
      return {
        ...policy,
        purge: hasData ? state.version : 'done',
        purgeMs: this.#context.env.clock.nowMs(),
      };
    }
    return purge === 'done' || whyNotPurged(policy, state, seen) !== undefined
      ? policy
      : { ...policy, purge: 'done' };
  }

  async #move(policy: Policy, seen: Survey, signal: AbortSignal): Promise<void> {
    const { keeper, ranges, jobAuthorizer } = this.#context;
    const { order, proof } = policy;
    await ranges.refreshMap();
    const state = await keeper.read();
    const parts = this.#strayParts(state, policy);
    if (parts.length === 0) return;
    const isSpent =
      order === undefined ||
      state.jobs.some((job) => job.order?.operation_id === order.operation_id);
    if (jobAuthorizer !== undefined && isSpent)
      throw moveRefused(
        'the move needs a new signed request; run the same themisdb place command again',
      );
    const count = Math.max(state.shards, ranges.shardCount);
    const bytesOf = (shard: number): number => seen.shardBytes.get(shard) ?? 0;
    const [to = count + 1] = Array.from({ length: count }, (_, n) => count - n)
      .filter((shard) => mayOwn(state, policy, shard))
      .sort((a, b) => bytesOf(a) - bytesOf(b));
    // For an existing shard, this only waits until all nodes have opened it.
    await addShard(
      this.#context,
      to,
      { timeoutMs: addShardMsMax, signal },
      to > count ? proof : undefined,
      {
        dedication: dedicationOf(policy),
      },
    );
    signal.throwIfAborted();
    await this.#jobs.begin(
      'move',
      parts.map((part) => ({ ...part, to })),
      { order },
    );
  }
}

function storedFormOf({ type, name }: PolicySubject): string {
  return type === 'shard_key' && /^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/i.test(name)
    ? name.toLowerCase()
    : name;
}

function hasSameRange(a: PolicySubject, b: PolicySubject): boolean {
  return (
    a.type !== 'default' && b.type !== 'default' && overlaps(rangeOfSubject(a), rangeOfSubject(b))
  );
}

function whyMisplaced(
  rule: PlacementRule,
  shards: readonly number[],
  seen: Survey,
  nodes: readonly PlacedNode[],
): string | undefined {
  const violation = shards
    .map((shard) => violationOf(rule, seen.lastPlacementOf(shard), nodes))
    .find(Boolean);
  if (violation !== undefined || rule.survive !== 'region') return violation;
  return survivesLoss('region', seen.lastPlacementOf(1).voters, nodes)
    ? undefined
    : `${shardName(1)}, which holds the catalog, would not survive the loss of a region`;
}

function whyNotPurged(
  { rule, purge = Infinity }: Policy,
  { lost }: ClusterState,
  { statuses }: Survey,
): string | undefined {
  if (purge === 'done' || rule!.only.length === 0) return undefined;
  const waiting = [...new Set([...statuses.keys(), ...lost])].filter(
    (id) => (statuses.get(id)?.purged_version ?? 0) < purge,
  );
  return waiting.length === 0
    ? undefined
    : `these nodes have not yet purged former copies from their files: ${waiting.map((id) => (statuses.get(id) === undefined ? `${id} (not responding)` : id)).join(', ')}`;
}
