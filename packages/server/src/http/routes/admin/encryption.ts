import { shownNameOf } from '@themisdb/catalog';
import { z } from 'zod';
import { currentCatalog, leader } from '../../routing/placement.ts';
import { defineRoute, type Route } from '../../routing/route.ts';
import type { Services } from '../../../requests/services.ts';
import { json, type HttpResponse } from '../../transport/response.ts';

const keyring = z
  .object({
    namespace: z.string(),
    collection: z.string(),
    key_version: z.int(),
    state: z.enum(['ready', 'rewriting', 'destroyed']),
    copy_of: z.string().optional().meta({
      description: 'The namespace from which it was restored, and with whose keys it is destroyed.',
    }),
    root_key: z.object({ line: z.int(), namespace: z.string().optional() }).optional().meta({
      description: 'The key in the key file that protects it. Absent if the node lacks that key.',
    }),
  })
  .meta({ id: 'Keyring' });

const place = {
  tag: 'encryption',
  permission: 'server:manage',
  responses: {
    200: {
      description: 'The collections that the server encrypts, in all namespaces.',
      schema: z.object({ keyrings: z.array(keyring) }),
    },
  },
} as const;

/**
 * The body of a request that changes keys. It names the namespace, because the signature does not cover
 * the `X-Themis-Namespace` header.
 */
const keyChange = {
  ...place,
  method: 'POST',
  runs: leader,
  capabilities: () => ['keys'] as const,
  body: {
    schema: z.strictObject({ namespace: z.string().max(256) }).meta({ id: 'KeyChangeRequest' }),
  },
} as const;

/** Routes for the keys of encrypted attributes. */
export const encryptionRoutes: readonly Route[] = [
  defineRoute({
    ...place,
    method: 'GET',
    path: '/api/admin/encryption',
    runs: currentCatalog,
    summary:
      'Show the key version of each encrypted collection, and whether a key rotation is in progress.',
    errors: [],
    handle: ({ services }) => keyringsOf(services),
  }),
  defineRoute({
    ...keyChange,
    path: '/api/admin/encryption/rotate',
    audit: 'KEY_ROTATED',
    summary: 'Rotate the encryption keys of a namespace.',
    description:
      'The keyrings are wrapped with the newest root key. Writes use the new key immediately, and existing entities are re-encrypted in the background.',
    errors: ['COLLECTION_NOT_FOUND', 'ENCRYPTION_KEY_MISSING', 'ENCRYPTION_KEY_DESTROYED'],
    async handle({ services }, { body }) {
      await services.keyChanges.rotate(body.namespace);
      return { ...keyringsOf(services), isLeadershipConfirmed: true };
    },
  }),
  defineRoute({
    ...keyChange,
    path: '/api/admin/encryption/destroy',
    audit: 'KEY_DESTROYED',
    summary: 'Destroy the keys of a namespace.',
    description:
      'Afterwards, no node can decrypt the attributes of the namespace, or of its restored copies. Earlier backups and old files remain readable until the root key that wrapped the keys is also destroyed.',
    errors: ['COLLECTION_NOT_FOUND'],
    async handle({ services }, { body }) {
      await services.keyChanges.destroy(body.namespace);
      return { ...keyringsOf(services), isLeadershipConfirmed: true };
    },
  }),
];

function keyringsOf({ keyChanges, database }: Services): HttpResponse {
  const collections = keyChanges.collections();
  const rootKeys = database.cipher.keyrings.rootKeysOf(collections);
  const keyrings = collections.map((collection, i) => {
    const { namespace, encryption } = collection;
    const { version, state, owner } = encryption!.keyring!;
    return {
      namespace,
      collection: shownNameOf(collection),
      key_version: version,
      state,
      copy_of: owner,
      root_key: rootKeys[i],
    };
  });
  return json(200, { keyrings });
}
