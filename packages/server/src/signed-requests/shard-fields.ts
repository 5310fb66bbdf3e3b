import { z } from 'zod';

// Fields of resharding requests, shared by the HTTP routes and by the nodes that verify the signed request later.

export const shardId: z.ZodString = z
  .string()
  .regex(/^shard[-_]0*[1-9]\d{0,8}$/, 'must be like shard-001')
  .meta({ description: 'For example `shard-001`; `shard_001` is also accepted.' });
export const token: z.ZodString = z
  .string()
  .regex(/^(0x)?[0-9a-fA-F]{1,16}$/, 'must be 1 to 16 hexadecimal digits')
  .meta({
    description:
      'Hexadecimal digits. A short value is padded with 0 for `first` and with f for `last`.',
  });

/** Returns the number in a shard name such as `shard-001`. */
export function shardOf(name: string): number {
  return Number(name.slice('shard-'.length));
}
