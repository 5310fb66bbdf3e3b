import { isThemisError } from '@themisdb/base';
import type { Services } from '../http/routing/services.ts';

const retryMs = 1000;

/**
 * Has the leader of the first shard create, early, what a revocation writes to. That needs all shards, and the first
 * revocation may be given just because one of them is gone.
 */
export function prepareRevoking(
  services: Pick<Services, 'env' | 'cluster' | 'access' | 'orders' | 'stopping'>,
): void {
  const { env, cluster, access, orders, stopping } = services;
  const attempt = async (): Promise<void> => {
    if (stopping.aborted) return;
    if (!cluster.leadership.isLeading || cluster.readiness !== 'ok')
      return prepareRevoking(services);
    try {
      await orders?.prepare();
      await access.store.change(() => Promise.resolve());
    } catch (error) {
      if (!isThemisError(error) && !stopping.aborted) throw error;
      prepareRevoking(services);
    }
  };
  env.timers.after(retryMs, () => void attempt());
}
