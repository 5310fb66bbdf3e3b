// A job has every node remove deleted data from its replicas and its files. A node remembers nothing, and repeats its part
// after a restart.
import { BugBoundary, Cancellation } from '@themisdb/base';
import type { JobAttempt } from '@themisdb/database';
import { themisError } from '@themisdb/protocol';
import type { PurgeOrder } from '../contract/node-data.ts';
import { fromAllNodes } from '../requests/node-reports.ts';
import type { Services } from '../requests/services.ts';
import { purgeDropped, purgeErased } from './storage/purge.ts';

const pollMs = 1000;

/**
 * Resolves with the ids of all members, once each has carried out an order. The history is replicated, so such an order does not wait
 * for a node that is down, provided that others have its shards.
 */
export async function purgeAllNodes(
  services: Services,
  purge: PurgeOrder,
  { signal, report }: Pick<JobAttempt, 'signal' | 'report'>,
): Promise<readonly number[]> {
  const { cluster, data, env } = services;
  for (;;) {
    const { found } = await fromAllNodes(services, 'purge', () => ({ purge }));
    const { memberIds } = cluster.nodes;
    const waiting = memberIds.filter((id) => !found.some((each) => each.id === id && each.isDone));
    const isReplicated =
      purge.kind === 'history' &&
      found.every(({ isDone }) => isDone) &&
      data.shardMap.shards.every((shard) => found.some(({ shards }) => shards.includes(shard)));
    if (waiting.length === 0 || isReplicated) return memberIds;
    const [done, total] = [memberIds.length - waiting.length, memberIds.length];
    report({ phase: 'purging', done, total, problem: `waiting for node ${waiting.join(', ')}` });
    await env.timers.sleep(pollMs, signal);
  }
}

interface OwnPart {
  readonly id: string;
  readonly end: Cancellation;
  isDone: boolean;
}

/** This node's part of the purges. */
export class NodePurges {
  readonly #services: () => Services;
  readonly #latest = new Map<PurgeOrder['kind'], OwnPart>();

  constructor(services: () => Services) {
    this.#services = services;
  }

  /** Starts to carry out an order, unless it has. Returns whether it is done. */
  advance(order: PurgeOrder): boolean {
    const { id, kind } = order;
    const earlier = this.#latest.get(kind);
    if (earlier?.id === id) return earlier.isDone;
    earlier?.end.abort(themisError('SHUTTING_DOWN', { message: 'a later purge has taken over' }));
    const { data, database, stopping } = this.#services();
    const own: OwnPart = { id, end: new Cancellation().follow(stopping), isDone: false };
    const { signal } = own.end;
    this.#latest.set(kind, own);
    const purging =
      order.kind === 'dropped'
        ? purgeDropped(data, order, signal)
        : purgeErased(data, database, order, signal);
    new BugBoundary(data.env, () => this.#latest.delete(kind)).adopt(
      purging
        .then(
          () => (own.isDone = true),
          (error: unknown) => {
            if (!signal.aborted) throw error;
          },
        )
        .finally(() => own.end.end()),
    );
    return false;
  }
}
