import { forTarget, readErasures, systemNamespace } from '@themisdb/database';
import {
  downloadedChainsMax,
  mustName,
  themisError,
  type BackupJob,
  type BackupJobRequest,
} from '@themisdb/protocol';
import { z } from 'zod';
import { here, leader } from '../../routing/placement.ts';
import { defineRoute, type Route } from '../../routing/route.ts';
import type { Services } from '../../../requests/services.ts';
import { json, type HttpResponse } from '../../transport/response.ts';
import { problemFor } from '../../../requests/monitoring.ts';
import type { ClientRequest } from '../../../requests/pipeline.ts';

const path = '/api/admin/backups';
const place = { tag: 'backups', permission: 'server:backup', runs: leader } as const;
const dayMs = 24 * 3_600_000;
const period = z
  .int()
  .min(1000)
  .max(36_500 * dayMs);
const time = z
  .int()
  .min(0)
  .max(2 ** 47)
  .meta({ description: 'Milliseconds since 1970.' });

const ownSource = z
  .string()
  .meta({ description: 'The identity that the backups of this cluster carry.' });
const chosenSource = z.string().min(1).max(64).optional().meta({
  description:
    'The identity of the cluster whose backups to read, or its beginning. Default: this cluster.',
});

const schedule = z
  .strictObject({
    every_ms: period
      .default(30_000)
      .meta({ description: 'The interval between incremental backups.' }),
    full_every_ms: period
      .default(dayMs)
      .meta({ description: 'The interval between full backups.' }),
    keep_ms: period
      .default(7 * dayMs)
      .meta({ description: 'How far back the data stays restorable.' }),
  })
  .meta({ id: 'BackupSchedule' });

const failure = z
  .object({ code: z.string(), message: z.string(), time_ms: time })
  .meta({ id: 'BackupFailure' });

const status = z
  .object({
    has_target: z.boolean(),
    schedule: schedule.optional(),
    last_ms: time.optional(),
    last_full_ms: time.optional(),
    due_ms: time
      .optional()
      .meta({ description: 'With a schedule: when the newest backup becomes too old.' }),
    now_ms: time,
    failure: failure.optional(),
  })
  .meta({ id: 'BackupStatus' });

const job = z
  .object({
    id: z.int(),
    type: z.enum(['backup', 'verify', 'restore']),
    request: z.looseObject({}),
    state: z.enum(['running', 'done', 'failed', 'cancelled']),
    is_scheduled: z.boolean(),
    created_ms: time,
    ended_ms: time.optional(),
    attempts: z.int(),
    progress: z
      .object({
        phase: z.enum(['writing', 'verifying', 'copying']),
        done: z.int(),
        total: z.int().optional(),
      })
      .optional()
      .meta({ description: 'Counts bytes while `verifying`, and otherwise records.' }),
    result: z
      .object({
        kind: z.enum(['full', 'incremental']).optional(),
        count: z.int(),
        bytes: z.int().optional(),
        time_ms: time.optional(),
      })
      .optional(),
    warnings: z.array(z.string()).optional(),
    error: failure.optional(),
  })
  .meta({ id: 'BackupJob' });

const chain = z
  .object({
    name: z.string(),
    source: z.string().meta({ description: 'The identity of the cluster whose data it has.' }),
    from_ms: time,
    to_ms: time,
    backups: z.int(),
    bytes: z.int(),
    is_encrypted: z.boolean(),
    is_partial: z.boolean(),
  })
  .meta({ id: 'BackupChain' });

const statusResponse = { 200: { description: 'The status of the backups.', schema: status } };
const submitting = {
  ...place,
  method: 'POST',
  responses: { 202: { description: 'The job, which runs in the background.', schema: job } },
  errors: ['CONFIG_INVALID', 'LIMIT_EXCEEDED'],
} as const;
const oneJob = {
  ...place,
  path: `${path}/jobs/{id}`,
  params: { id: 'Number of the job.' },
  responses: { 200: { description: 'The job.', schema: job } },
  errors: ['JOB_NOT_FOUND'],
} as const;

/** Routes for the backups that the cluster writes to `backup.target`. */
export const backupJobRoutes: readonly Route[] = [
  defineRoute({
    ...place,
    method: 'GET',
    path,
    summary: 'List the backups in the target, as periods that can be restored.',
    responses: {
      200: {
        description:
          'Each full backup with the incremental backups that continue it, oldest first.',
        schema: z.object({ target: z.string(), source: ownSource, chains: z.array(chain) }),
      },
    },
    errors: ['CONFIG_INVALID', 'BACKUP_TARGET_FAILED', 'BACKUP_CORRUPT'],
    async handle({ services, signal }) {
      const repository = services.backups.repository(signal);
      return json(200, {
        target: repository.target.description,
        source: await services.backups.source(),
        chains: await repository.list(),
      });
    },
  }),
  defineRoute({
    ...place,
    method: 'GET',
    path: `${path}/source`,
    summary: 'Show the identity by which a target tells the backups of this cluster from others.',
    responses: { 200: { description: 'The identity.', schema: z.object({ source: ownSource }) } },
    errors: [],
    handle: async ({ services }) => json(200, { source: await services.backups.source() }),
  }),
  defineRoute({
    ...place,
    method: 'PUT',
    path: `${path}/downloads`,
    summary:
      'Report the chains in a target of `themisdb backup`, and get the erasures for its list.',
    description: 'The receipts of later erasures name these chains.',
    body: {
      schema: z.strictObject({
        target: z.string().min(1).max(1024),
        chains: z.array(z.string().max(32)).max(downloadedChainsMax),
      }),
    },
    responses: {
      200: {
        description: 'The list.',
        schema: z.object({
          erasures: z.array(z.looseObject({})),
          predecessors: z.array(z.looseObject({})),
        }),
      },
    },
    errors: [],
    async handle({ services }, { body }) {
      await services.backups.noteDownloads(body);
      return json(200, {
        erasures: (await readErasures(services.database)).map(forTarget),
        predecessors: await services.backups.predecessors(),
      });
    },
  }),
  defineRoute({
    ...place,
    method: 'POST',
    path: `${path}/source`,
    summary:
      'Give further backups a new identity, because a copy of this cluster has the same one.',
    body: { schema: z.strictObject({ previous: ownSource }).meta({ id: 'NewSourceRequest' }) },
    responses: {
      200: { description: 'The new identity.', schema: z.object({ source: ownSource }) },
    },
    errors: [],
    handle: async ({ services }, { body }) =>
      json(200, { source: await services.backups.leaveSource(body.previous) }),
  }),
  defineRoute({
    ...submitting,
    path,
    audit: 'BACKUP_REQUESTED',
    summary: 'Take a backup now.',
    description: 'The backup is incremental if that is possible, unless `full` is set.',
    body: {
      schema: z.strictObject({ full: z.boolean().default(false) }).meta({ id: 'BackupRequest' }),
    },
    handle: ({ services }, { body }) => submit(services, { type: 'backup', ...body }),
  }),
  defineRoute({
    ...submitting,
    path: `${path}/verify`,
    audit: 'BACKUP_READ',
    summary: 'Read the backups and compare their checksums.',
    description: 'With `latest`, only the newest full backup and its incremental backups are read.',
    body: {
      schema: z
        .strictObject({ latest: z.boolean().default(false), source: chosenSource })
        .meta({ id: 'VerifyBackupRequest' }),
    },
    handle: ({ services }, { body }) => submit(services, { type: 'verify', ...body }),
  }),
  defineRoute({
    ...submitting,
    path: `${path}/restore`,
    audit: 'RESTORE_REQUESTED',
    summary: 'Restore a collection, a namespace or a whole backup into the running cluster.',
    description:
      'A restore overwrites nothing, unless `replace` is set. Without `namespace`, it restores all namespaces and the users into an empty cluster.',
    body: {
      schema: z
        .strictObject({
          namespace: z.string().optional(),
          collection: z
            .string()
            .max(512)
            .optional()
            .meta({ description: 'Such as `orders` or `shop.items`.' }),
          as: z
            .string()
            .max(512)
            .optional()
            .meta({ description: 'The new name of the collection or namespace.' }),
          replace: z.boolean().optional().meta({
            description:
              'Whether the restored `namespace` takes the place of the existing one, in one commit.',
          }),
          to_ms: time.optional().meta({
            description: 'The point in time, in milliseconds since 1970. Default: the latest.',
          }),
          partial: z.boolean().optional().meta({
            description: 'Whether to restore collections of which a partial backup may lack rows.',
          }),
          source: chosenSource,
        })
        .meta({ id: 'RestoreRequest' }),
    },
    errors: [...submitting.errors, 'COLLECTION_EXISTS', 'INVALID_NAME', 'INVALID_FIELD'],
    handle({ services }, { body }) {
      const { namespace, collection, as } = body;
      if (namespace === undefined && (collection ?? as) !== undefined)
        throw themisError('INVALID_FIELD', {
          message: 'collection and as require a namespace',
          details: { path: ['namespace'] },
        });
      for (const name of collection === undefined ? [namespace, as] : [namespace]) {
        if (name === undefined || mustName(name, 'namespace') !== systemNamespace) continue;
        throw themisError('INVALID_NAME', { message: `the namespace ${name} is reserved` });
      }
      return submit(services, { type: 'restore', ...body });
    },
  }),
  defineRoute({
    ...place,
    method: 'GET',
    path: `${path}/status`,
    permission: 'server:observe',
    runs: here,
    summary: 'Show the backup schedule, the time of the newest backup and the latest failure.',
    responses: statusResponse,
    errors: [],
    handle: statusOf,
  }),
  defineRoute({
    ...place,
    method: 'PUT',
    path: `${path}/schedule`,
    audit: 'BACKUP_SCHEDULED',
    summary: 'Set the backup schedule and its retention.',
    body: { schema: schedule },
    responses: statusResponse,
    errors: ['CONFIG_INVALID', 'BACKUP_TARGET_FAILED'],
    async handle(ctx, { body }) {
      await ctx.services.backups.setSchedule(body, ctx.signal);
      return { ...(await statusOf(ctx)), isLeadershipConfirmed: true };
    },
  }),
  defineRoute({
    ...place,
    method: 'DELETE',
    path: `${path}/schedule`,
    audit: 'BACKUP_SCHEDULED',
    summary: 'Remove the backup schedule. Existing backups are kept.',
    responses: statusResponse,
    errors: [],
    async handle(ctx) {
      await ctx.services.backups.setSchedule(undefined);
      return { ...(await statusOf(ctx)), isLeadershipConfirmed: true };
    },
  }),
  defineRoute({
    ...place,
    method: 'GET',
    path: `${path}/jobs`,
    summary:
      'List the jobs that back up, verify or restore with their requests and results, newest first.',
    responses: { 200: { description: 'The jobs.', schema: z.object({ jobs: z.array(job) }) } },
    errors: [],
    handle: async ({ services }) => json(200, { jobs: await services.backups.jobs() }),
  }),
  defineRoute({
    ...oneJob,
    method: 'GET',
    summary: 'Show the progress or the result of a backup job.',
    handle: async ({ services }, { params }) => json(200, await jobOf(services, params['id'])),
  }),
  defineRoute({
    ...oneJob,
    method: 'DELETE',
    audit: 'BACKUP_REQUESTED',
    summary: 'Cancel a backup job.',
    async handle({ services }, { params }) {
      await services.jobs.cancel((await jobOf(services, params['id'])).id);
      return json(200, await jobOf(services, params['id']));
    },
  }),
];

async function submit({ backups }: Services, request: BackupJobRequest): Promise<HttpResponse> {
  return { ...json(202, await backups.submit(request)), isLeadershipConfirmed: true };
}

async function statusOf(request: ClientRequest): Promise<HttpResponse> {
  const found = await request.services.backups.status();
  const message = found.failure && problemFor(request, found.failure.message);
  return json(200, { ...found, failure: found.failure && { ...found.failure, message } });
}

async function jobOf({ backups }: Services, id = ''): Promise<BackupJob> {
  const found = (await backups.jobs()).find((each) => String(each.id) === id);
  if (found !== undefined) return found;
  throw themisError('JOB_NOT_FOUND', {
    message: `there is no backup job ${JSON.stringify(id.slice(0, 100))}; GET ${path}/jobs lists the last twenty`,
  });
}
