import { isThemisError } from '@themisdb/base';
import type { Services } from '../requests/services.ts';

const retryMs = 1000;

/**
 * Makes the leader of the first shard create the collections for revocations in advance. Creating a
 * collection requires all shards to be available, which may not be the case when the certificate of a
 * lost node has to be revoked.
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
