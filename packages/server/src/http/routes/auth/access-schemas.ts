import { ssoUserName } from '@themisdb/auth';
import { allNamespaces, roles, type Grant } from '@themisdb/database';
import { isName } from '@themisdb/protocol';
import { z } from 'zod';

const namespace = z
  .string()
  .refine((name) => name === allNamespaces || isName(name), 'expected a namespace, or * for all');

export const grant: z.ZodType<Grant> = z
  .strictObject({
    role: z
      .string()
      .max(64)
      .meta({
        description: Object.entries(roles)
          .map(([name, { summary }]) => `\`${name}\`: ${summary}`)
          .concat('Or a custom role.')
          .join(' '),
      }),
    namespaces: z.array(namespace).min(1).meta({
      description:
        'The namespaces in which the role applies. `["*"]` means all namespaces, including future ones.',
    }),
    collections: z
      .array(
        z
          .string()
          .min(1)
          .max(256)
          .refine((name) => name !== '*', 'expected the name of a table or collection'),
      )
      .min(1)
      .optional()
      .meta({
        description:
          'Limits the role to reading and writing these tables or collections, such as `orders` or `shop.items`, and hides all others. Default: all collections.',
      }),
  })
  .meta({ id: 'Grant' });

/** An issuer chooses the names of its users, such as `auth0|65f0c1`. A name has no space, which separates it from other text. */
export const userName: z.ZodString = z
  .string()
  .regex(
    ssoUserName,
    'expected 1 to 255 ASCII characters without spaces, a letter, digit, _ or - first',
  )
  .meta({
    description: 'Letters, digits and `_.@+-`. With `oidc`, any ASCII characters except spaces.',
  });

export const isLocalName = (name: string): boolean => /^\w[\w.@+-]{0,127}$/.test(name);

export const password: z.ZodString = z
  .string()
  .min(8)
  .max(1024)
  .meta({ description: 'At least 8 characters.' });
