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
      .array(z.string().refine(isName, 'expected the name of a collection'))
      .min(1)
      .optional()
      .meta({
        description:
          'Limits the role to reading and writing these collections, and hides all others. Default: all collections.',
      }),
  })
  .meta({ id: 'Grant' });

export const userName: z.ZodString = z
  .string()
  .regex(/^[\w][\w.@+-]{0,127}$/, 'expected 1 to 128 letters, digits or _.@+-, a letter first')
  .meta({ description: 'Letters, digits and `_.@+-`.' });

export const password: z.ZodString = z
  .string()
  .min(8)
  .max(1024)
  .meta({ description: 'At least 8 characters.' });
