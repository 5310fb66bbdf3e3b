import type { JobType } from '@themisdb/database';
import { themisError, type JobRecord, type JobSummary } from '@themisdb/protocol';
import { z } from 'zod';
import { jobBody, type JobBody } from './balance.ts';
import { managerIfElectable } from '../../routing/manager.ts';
import { defineRoute, type Route } from '../../routing/route.ts';
import { json } from '../../transport/response.ts';
import { leader } from '../../routing/placement.ts';
import type { RequestContext } from '../../routing/request-context.ts';
import { observes, observesAll } from '../../../requests/monitoring.ts';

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

const summary = z
  .looseObject({
    name: z.string().meta({ description: 'The type and the number, such as `backup-7`.' }),
    type: z.string().meta({
      description:
        '`backup`, `verify`, `restore`, `index`, `migration`, `rotation`, `purge`, `erasure`, `erasure-purge`, or a type that moves ranges.',
    }),
    description: z.string(),
    state: z.enum(['running', 'paused', 'stuck', 'done', 'failed', 'cancelled']),
    is_automatic: z.boolean(),
    is_cancellable: z.boolean(),
    created: z.string(),
    ended: z.string().optional(),
    progress: z.looseObject({ done: z.number().meta({ description: 'From 0 to 1.' }) }).optional(),
    problem: z.string().optional(),
  })
  .meta({
    id: 'JobSummary',
    description: 'A job that moves ranges also has the attributes of `Job`.',
  });

const oneJob = {
  ...place,
  path: '/api/admin/jobs/{id}',
  params: { id: 'Name of the job, or the number of a job that moves ranges.' },
  responses: { 200: { description: 'The job.', schema: summary } },
  errors: ['JOB_NOT_FOUND', 'NOT_LEADER', 'NO_LEADER'],
} as const;

export const jobRoutes: readonly Route[] = [
  defineRoute({
    ...place,
    path: '/api/admin/jobs',
    summary: 'List the running and the latest jobs of all types, newest first.',
    description:
      'A caller that does not observe all namespaces gets only the jobs that move ranges, and those on its own namespaces and collections.',
    responses: { 200: { description: 'The jobs.', schema: z.object({ jobs: z.array(summary) }) } },
    errors: ['NOT_LEADER', 'NO_LEADER'],
    handle: async (ctx) => json(200, { jobs: await jobsOf(ctx) }),
  }),
  defineRoute({
    ...oneJob,
    summary: 'Show the progress of a job.',
    handle: async (ctx, { params }) => json(200, mustFind(await jobsOf(ctx), params['id'])),
  }),
  defineRoute({
    ...oneJob,
    method: 'DELETE',
    permission: 'server:manage',
    runs: leader,
    audit: 'JOB_CANCELLED',
    summary: 'Cancel a job.',
    description:
      'An unfinished index is dropped, and a migration or a restore is undone. A job that has ended is left as it is.',
    errors: [...oneJob.errors, 'BAD_REQUEST'],
    async handle(ctx, { params }) {
      const job = mustFind(await jobsOf(ctx), params['id']);
      if ('ranges' in job)
        throw themisError('BAD_REQUEST', {
          message: `job ${job.name} moves ranges; cancel it with themisdb rebalance cancel`,
        });
      await ctx.services.jobs.cancel(job.id);
      return json(200, mustFind(await jobsOf(ctx), job.name));
    },
  }),
  defineRoute({
    ...oneJob,
    path: '/api/v1/reshard/jobs/{id}',
    summary: 'Show a summary of a job that moves ranges.',
    responses: { 200: { description: 'The job.', schema: reshardJob } },
    handle: async (ctx, { params }) =>
      json(200, reshardJobOf(mustFind(await movesOf(ctx), params['id']))),
  }),
];

type Listed = JobSummary & { readonly id: number };

function mustFind<Job extends Listed>(jobs: readonly Job[], name = ''): Job {
  const found = jobs.find(
    (job) => job.name === name || ('ranges' in job && String(job.id) === name),
  );
  if (found !== undefined) return found;
  throw themisError('JOB_NOT_FOUND', {
    message: `there is no job ${JSON.stringify(name.slice(0, 100))}; themisdb jobs or GET /api/admin/jobs lists their names`,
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

async function jobsOf(ctx: RequestContext): Promise<Listed[]> {
  const { jobs } = ctx.services;
  const isVisible = (job: JobRecord): boolean => {
    const subjects = jobs.typeOf(job)?.subjectsOf?.(job.request) ?? [];
    return subjects.length === 0 ? observesAll(ctx) : subjects.every((each) => observes(ctx, each));
  };
  const registered = (await jobs.list())
    .filter(isVisible)
    .map((job) => summaryOf(job, jobs.typeOf(job)));
  return [...registered, ...(await movesOf(ctx))].sort(
    (a, b) => Date.parse(b.created) - Date.parse(a.created),
  );
}

/** The message of an error is left out, because it may quote data that an observer must not read. */
function summaryOf(job: JobRecord, type: JobType | undefined): Listed {
  const { id, state, progress, ended_ms } = job;
  const done =
    state === 'done'
      ? 1
      : progress?.total
        ? Math.min(1, progress.done / progress.total)
        : undefined;
  return {
    id,
    name: `${job.type}-${id}`,
    type: job.type,
    description: type?.describe(job.request, job.result) ?? '',
    state,
    is_automatic: job.is_scheduled,
    is_cancellable: state === 'running' && type?.whyUncancellable === undefined,
    created: new Date(job.created_ms).toISOString(),
    ended: ended_ms === undefined ? undefined : new Date(ended_ms).toISOString(),
    progress: done === undefined ? undefined : { done },
    problem: job.error?.code ?? (state === 'running' ? progress?.problem : undefined),
  };
}

/** The manager keeps these jobs in the cluster state, with numbers of their own. */
async function movesOf(ctx: RequestContext): Promise<(JobBody & Listed)[]> {
  const { manager } = ctx.services.cluster;
  await manager?.checkMetadata();
  return (manager?.state?.jobs ?? []).toReversed().map((job) => {
    const body = jobBody(ctx, manager!, job);
    const { source_shards: from, target_shards: to } = reshardJobOf(body);
    const description =
      job.tables === undefined
        ? `move ranges from ${from.join(', ')} to ${to.join(', ')}`
        : `move ${body.tables?.join(', ') ?? 'tables'}`;
    return { ...body, name: `${job.type}-${job.id}`, description, is_cancellable: false };
  });
}
