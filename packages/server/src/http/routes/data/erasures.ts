import { describeErasure, erasePerson, listErasures, previewErasure } from '@themisdb/database';
import { z } from 'zod';
import { audited } from '../../../requests/pipeline.ts';
import { currentCatalog } from '../../routing/placement.ts';
import { defineRoute, type Route } from '../../routing/route.ts';
import { json } from '../../transport/response.ts';

const place = { tag: 'entities', permission: 'entity:erase', runs: currentCatalog } as const;

const preview = z.object({
  namespace: z.string(),
  collection: z.string(),
  effects: z.array(
    z.object({
      collection: z.string(),
      removed: z.int().meta({ description: 'Rows, documents, edges or series.' }),
      already_deleted: z.int().meta({ description: 'Rows that only the history still had.' }),
      cleared: z.int().meta({ description: 'Rows that stay, without their reference.' }),
      keys: z.array(z.string()).optional().meta({
        description:
          'In a dry run: up to 100 keys of the removed rows, if the caller may read them.',
      }),
    }),
  ),
  warnings: z.array(z.string()),
});

const summary = preview.extend({
  id: z.string(),
  key_hash: z
    .string()
    .meta({ description: 'The HMAC-SHA-256 of the key, with `id` as the secret.' }),
  requested_by: z.string(),
  erased_at: z.string(),
});

const receipt = summary
  .extend({
    completed_at: z.string(),
    nodes: z.array(z.int()).meta({ description: 'The nodes that have purged their files.' }),
    backups: z.array(
      z.object({
        target: z.string(),
        chain: z.string(),
        kept_until: z.string().nullable(),
        awaits_list: z.boolean().optional().meta({
          description: 'Set if the target gets the erasure only with its next `themisdb backup`.',
        }),
      }),
    ),
    followers: z.array(
      z.object({
        kind: z.enum(['feed', 'slot', 'standby']),
        name: z.string(),
        is_lagging: z.boolean().optional(),
      }),
    ),
  })
  .meta({ id: 'ErasureReceipt' });

const status = summary
  .extend({
    state: z.enum(['erasing', 'purging', 'done']).meta({
      description:
        'While it is `erasing`, the history still has the rows, and while it is `purging`, the files do.',
    }),
    receipt: receipt.optional(),
    signed: z.string().optional().meta({ description: 'A JWS whose payload is the receipt.' }),
    public_key: z
      .record(z.string(), z.string())
      .optional()
      .meta({ description: 'Its key, as a JWK.' }),
  })
  .meta({ id: 'Erasure' });

export const erasureRoutes: readonly Route[] = [
  defineRoute({
    ...place,
    method: 'POST',
    path: '/erasures',
    isLongRunning: true,
    summary: 'Erase a person: a row, its edges, and all that refers to it.',
    description:
      'The response comes once the rows have left the history too, or after 20 seconds. A job then purges the files, and issues the receipt.',
    body: {
      schema: z
        .strictObject({
          collection: z.string(),
          key: z.string().meta({ description: 'The `_key`, or a primary key of one column.' }),
          dry_run: z.boolean().optional(),
        })
        .meta({ id: 'ErasureRequest' }),
    },
    responses: {
      200: {
        description: 'The result of a dry run.',
        schema: preview.meta({ id: 'ErasurePreview' }),
      },
      202: { description: 'The erasure.', schema: status },
    },
    errors: [
      'COLLECTION_NOT_FOUND',
      'INVALID_KEY',
      'NAMESPACE_MISMATCH',
      'FOREIGN_KEY_VIOLATION',
      'LIMIT_EXCEEDED',
      'BAD_REQUEST',
      'READ_ONLY',
    ],
    async handle(ctx, { body }) {
      const { session } = ctx;
      if (body.dry_run === true) return json(200, await previewErasure(session, body));
      const erasure = await erasePerson(session, body, (facts, commit) =>
        audited(ctx, 'PERSON_ERASED', [{ ...facts }], commit),
      );
      return json(202, erasure);
    },
  }),
  defineRoute({
    ...place,
    method: 'GET',
    path: '/erasures',
    summary: 'List the erasures of the namespace, oldest first.',
    responses: {
      200: { description: 'The erasures.', schema: z.object({ erasures: z.array(status) }) },
    },
    errors: [],
    handle: async ({ session }) => json(200, { erasures: await listErasures(session) }),
  }),
  defineRoute({
    ...place,
    method: 'GET',
    path: '/erasures/{id}',
    params: { id: 'Id of the erasure.' },
    summary: 'Show an erasure, with its signed receipt once it is done.',
    responses: { 200: { description: 'The erasure.', schema: status } },
    errors: ['JOB_NOT_FOUND'],
    handle: async ({ session }, { params }) =>
      json(200, await describeErasure(session, params['id']!)),
  }),
];
