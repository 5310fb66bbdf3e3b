import { themisError } from '@themisdb/protocol';
import { z } from 'zod';
import { jobBody, jobSchema } from './balance.ts';
import { manager } from '../../routing/placement.ts';
import { defineRoute, type Route } from '../../routing/route.ts';
import type { Services } from '../../routing/services.ts';
import { json } from '../../transport/response.ts';

const place = {
  tag: 'cluster',
  method: 'GET',
  permission: 'server:observe',
  runs: manager,
} as const;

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
  ...['/api/admin/jobs/{id}', '/api/v1/reshard/jobs/{id}'].map((path) =>
    defineRoute({
      ...place,
      path,
      summary: 'Show the progress of a job.',
      params: { id: 'Number of the job.' },
      responses: { 200: { description: 'The job.', schema: jobSchema } },
      errors: ['JOB_NOT_FOUND', 'NOT_LEADER', 'NO_LEADER'],
      async handle({ services }, { params: { id = '' } }) {
        const job = (await jobsOf(services)).get(id);
        if (job !== undefined) return json(200, job);
        throw themisError('JOB_NOT_FOUND', {
          message: `there is no job ${JSON.stringify(id.slice(0, 100))}; GET /api/admin/jobs lists the last twenty`,
        });
      },
    }),
  ),
];

async function jobsOf({ cluster }: Services): Promise<ReadonlyMap<string, object>> {
  await cluster.manager?.checkMetadata();
  const jobs = cluster.manager?.state?.jobs ?? [];
  return new Map(jobs.map((job) => [String(job.id), jobBody(cluster.manager!, job)]));
}
