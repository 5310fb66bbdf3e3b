import { themisError } from '@themisdb/protocol';
import { z } from 'zod';
import { jobBody, jobSchema, type JobBody } from './balance.ts';
import { managerIfElectable } from '../../routing/manager.ts';
import { defineRoute, type Route } from '../../routing/route.ts';
import type { Services } from '../../../requests/services.ts';
import { json } from '../../transport/response.ts';

const place = {
  tag: 'cluster',
  method: 'GET',
  permission: 'server:observe',
  runs: managerIfElectable,
} as const;

const reshardJob = z
  .object({
    id: z.string(),
    type: z.string().meta({ description: 'Such as `split` or `merge`.' }),
    source_shards: z.array(z.string()),
    target_shards: z.array(z.string()),
    status: z.enum(['pending', 'precopy', 'completed', 'failed']).meta({
      description:
        'A job stays in `precopy` until its last step, because each small step has its own delta sync and cutover. A cancelled job is `failed`.',
    }),
    progress: z.number().meta({ description: 'From 0 to 1.' }),
    keys_migrated: z.int(),
    total_keys: z.int().meta({ description: 'An estimate until the job has completed.' }),
  })
  .meta({ id: 'ReshardJob' });

export const jobRoutes: readonly Route[] = [
  defineRoute({
    ...place,
    path: '/api/admin/jobs',
    summary: 'List the last twenty jobs that moved ranges, newest first.',
    responses: {
      200: { description: 'The jobs.', schema: z.object({ jobs: z.array(jobSchema) }) },
    },
    errors: ['NOT_LEADER', 'NO_LEADER'],
    handle: async ({ services }) =>
      json(200, { jobs: [...(await jobsOf(services)).values()].reverse() }),
  }),
  jobRoute('/api/admin/jobs/{id}', 'Show the progress of a job.', jobSchema, (job) => job),
  jobRoute('/api/v1/reshard/jobs/{id}', 'Show a summary of a job.', reshardJob, reshardJobOf),
];

function jobRoute(
  path: string,
  summary: string,
  schema: z.ZodType,
  view: (job: JobBody) => object,
): Route {
  return defineRoute({
    ...place,
    path,
    summary,
    params: { id: 'Number of the job.' },
    responses: { 200: { description: 'The job.', schema } },
    errors: ['JOB_NOT_FOUND', 'NOT_LEADER', 'NO_LEADER'],
    async handle({ services }, { params: { id = '' } }) {
      const job = (await jobsOf(services)).get(id);
      if (job !== undefined) return json(200, view(job));
      throw themisError('JOB_NOT_FOUND', {
        message: `there is no job ${JSON.stringify(id.slice(0, 100))}; GET /api/admin/jobs lists the last twenty`,
      });
    },
  });
}

function reshardJobOf({ id, type, state, ranges, progress }: JobBody): z.infer<typeof reshardJob> {
  const { done, entities } = progress;
  const whileRunning = done === 0 && entities === 0 ? 'pending' : 'precopy';
  return {
    id: String(id),
    type,
    source_shards: [...new Set(ranges.map(({ from }) => from))],
    target_shards: [...new Set(ranges.map(({ to }) => to))],
    status: state === 'done' ? 'completed' : state === 'cancelled' ? 'failed' : whileRunning,
    progress: done,
    keys_migrated: entities,
    total_keys: done === 0 ? entities : Math.round(entities / done),
  };
}

async function jobsOf({ cluster }: Services): Promise<ReadonlyMap<string, JobBody>> {
  await cluster.manager?.checkMetadata();
  const jobs = cluster.manager?.state?.jobs ?? [];
  return new Map(jobs.map((job) => [String(job.id), jobBody(cluster.manager!, job)]));
}
