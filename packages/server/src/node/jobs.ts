import type { Cluster } from '@themisdb/cluster';
import {
  indexBuilds,
  JobRegistry,
  KeyManager,
  migrations,
  type OpenDatabase,
  type StateStore,
} from '@themisdb/database';
import { metadataOf } from '@themisdb/storage';
import { reportBug, type BugHandlers } from '../requests/broken-invariant.ts';
import type { Services } from '../requests/services.ts';

/** Starts the job registry of a node, with the types of jobs that the catalog declares. */
export function openJobs(
  database: OpenDatabase,
  cluster: Cluster,
  bugs: BugHandlers,
): Pick<Services, 'jobs' | 'keyChanges'> & { readonly stateStore: StateStore } {
  const stateStore: StateStore<Parameters<Cluster['embeddedMetadata']['put']>[2]> = {
    peek: async (name) => (await metadataOf(cluster.replica.store).get(name))?.text,
    get: (name) => cluster.embeddedMetadata.get(name),
    put: (name, value, revision) => cluster.embeddedMetadata.put(name, value, revision),
  };
  const jobs = new JobRegistry({
    env: database.env,
    store: stateStore,
    isLeading: () => cluster.leadership.isLeading,
    onBug: (error) => reportBug(error, bugs),
  });
  const keyChanges = new KeyManager(database);
  jobs.register(keyChanges, indexBuilds(database), migrations(database));
  return { jobs, keyChanges, stateStore };
}

/** Interrupts this node's jobs, and its share in those of other nodes. */
export async function closeJobs({
  jobs,
  backups,
}: Pick<Services, 'jobs' | 'backups'>): Promise<void> {
  await Promise.all([jobs.close(), backups.pieces.close()]);
}
