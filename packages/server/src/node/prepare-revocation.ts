import { isThemisError } from '@themisdb/base';
import type { Services } from '../http/routing/services.ts';

const retryMs = 1000;

/**
 * Makes the leader of the first shard create the collections that a revocation writes to, ahead of time.
 * Creating a collection needs all shards, and the reason for the first revocation may be that a node is
 * lost.
 */
export function prepareRevocation(
  services: Pick<Services, 'env' | 'cluster' | 'access' | 'signedRequests' | 'stopping'>,
): void {
  const { env, cluster, access, signedRequests, stopping } = services;
  const attempt = async (): Promise<void> => {
    if (stopping.aborted) return;
    if (!cluster.leadership.isLeading || cluster.readiness !== 'ok')
      return prepareRevocation(services);
    try {
      await signedRequests?.prepare();
      await access.store.change(() => Promise.resolve());
    } catch (error) {
      if (!isThemisError(error) && !stopping.aborted) throw error;
      prepareRevocation(services);
    }
  };
  env.timers.after(retryMs, () => void attempt());
}
