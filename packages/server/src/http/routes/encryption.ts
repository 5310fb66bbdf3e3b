import { z } from 'zod';
import { fresh, leader } from '../routing/placement.ts';
import { defineRoute, type Route } from '../routing/route.ts';
import type { Services } from '../routing/services.ts';
import { json, type Answer } from '../wire/answer.ts';

const keyring = z
  .object({
    namespace: z.string(),
    collection: z.string(),
    key_version: z
      .int()
      .meta({ description: '0 until a collection of an earlier version is rotated.' }),
    state: z.enum(['ready', 'rewriting', 'destroyed']),
  })
  .meta({ id: 'Keyring' });

const place = {
  tag: 'encryption',
  permission: 'server:manage',
  answers: {
    200: {
      description: 'The collections that the server encrypts, in all namespaces.',
      schema: z.object({ keyrings: z.array(keyring) }),
    },
  },
} as const;

/** The namespace is in the body, because a signature does not cover the header that usually names it. */
const order = {
  ...place,
  method: 'POST',
  runs: leader,
  capabilities: () => ['keys'] as const,
  body: { schema: z.strictObject({ namespace: z.string().max(256) }).meta({ id: 'KeyOrder' }) },
} as const;

/** Routes for the keys of encrypted attributes. */
export const encryptionRoutes: readonly Route[] = [
  defineRoute({
    ...place,
    method: 'GET',
    path: '/api/admin/encryption',
    runs: fresh,
    summary:
      'Show the key version of each encrypted collection, and whether a rotation is under way.',
    errors: [],
    handle: ({ services }) => keyringsOf(services),
  }),
  defineRoute({
    ...order,
    path: '/api/admin/encryption/rotate',
    audit: 'KEY_ROTATED',
    summary: 'Give the collections of a namespace new keys.',
    description:
      'Their keyrings are wrapped by the newest root key. Writes take the new key at once; the other entities are written anew in the background.',
    errors: ['COLLECTION_NOT_FOUND', 'ENCRYPTION_KEY_MISSING', 'ENCRYPTION_KEY_DESTROYED'],
    async handle({ services }, { body }) {
      await services.keyChanges.rotate(body.namespace);
      return { ...keyringsOf(services), isProven: true };
    },
  }),
  defineRoute({
    ...order,
    path: '/api/admin/encryption/destroy',
    audit: 'KEY_DESTROYED',
    summary: 'Destroy the keys of a namespace.',
    description:
      'No node decrypts its attributes any more. Earlier backups and old files can be read until the root key that wrapped the keys is destroyed, too.',
    errors: ['COLLECTION_NOT_FOUND'],
    async handle({ services }, { body }) {
      await services.keyChanges.destroy(body.namespace);
      return { ...keyringsOf(services), isProven: true };
    },
  }),
];

function keyringsOf({ keyChanges }: Services): Answer {
  const keyrings = keyChanges.collections().map(({ namespace, name, encryption }) => {
    const { version = 0, state = 'ready' } = encryption?.keyring ?? {};
    return { namespace, collection: name, key_version: version, state };
  });
  return json(200, { keyrings });
}
