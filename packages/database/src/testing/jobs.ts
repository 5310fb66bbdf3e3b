import type { Env } from '@themisdb/base';
import { JobRegistry, type JobType } from '../jobs/job-registry.ts';
import type { StateStore } from '../jobs/stored-state.ts';

export function memoryStateStore(): StateStore {
  const texts = new Map<string, string>();
  return {
    peek: (name) => Promise.resolve(texts.get(name)),
    get: (name) =>
      Promise.resolve(
        texts.has(name) ? { value: texts.get(name)!, revision: texts.get(name) } : undefined,
      ),
    put: (name, value, revision) =>
      Promise.resolve(texts.get(name) === revision ? texts.set(name, value) : undefined),
  };
}

/** Starts a registry that takes itself for the leader. */
export function runJobs(
  env: Env,
  type: JobType,
  store: StateStore = memoryStateStore(),
): JobRegistry {
  const onBug = (error: unknown): void => {
    throw error;
  };
  const jobs = new JobRegistry({ env, store, isLeading: () => true, onBug });
  jobs.register(type);
  return jobs;
}
