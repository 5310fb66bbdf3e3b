import type { Policy } from '@themisdb/cluster';
import { themisError, type PlacementRequest, type PolicyDefinition } from '@themisdb/protocol';
import { prefixBytesMax, prefixOfValue } from '@themisdb/sharding';
import { z } from 'zod';

export const placementPath = '/api/admin/placement';

const region = z.string().min(1).max(100);
const regions = z.array(region).min(1).max(32);

export const placementRequest: z.ZodType<PlacementRequest> = z
  .strictObject({
    namespace: z
      .string()
      .min(1)
      .max(prefixBytesMax)
      .meta({ description: 'A co-located namespace.' }),
    shard_key: z
      .union([z.string(), z.int()])
      .refine(
        (value) => prefixOfValue(value) !== undefined,
        `must have 1 to ${prefixBytesMax} bytes`,
      )
      .meta({ description: 'A shard key value, in every namespace.' }),
    default: z.literal(true).meta({ description: 'All data that has no policy of its own.' }),
    home: region.meta({ description: 'The region of the leader.' }),
    survive: z.enum(['node', 'datacenter', 'region']).meta({ description: 'Default: `node`.' }),
    read_replicas: regions.meta({ description: 'Regions that get a non-voting replica.' }),
    only: regions.meta({ description: 'No replica is placed outside these regions.' }),
    remove: z.literal(true).meta({ description: 'Removes the policy.' }),
  })
  .partial()
  .meta({ id: 'PlacementRequest' });

/** @throws INVALID_FIELD unless the request has one subject, and either a rule or `remove`. */
export function policyOf(request: PlacementRequest): Policy {
  const { home, survive, read_replicas, only, remove } = request;
  const [type, second] = (['namespace', 'shard_key', 'default'] as const).filter(
    (name) => request[name] !== undefined,
  );
  if (type === undefined || second !== undefined)
    throw themisError('INVALID_FIELD', {
      message: 'a placement policy needs exactly one of namespace, shard_key and default',
    });
  const subject = { type, name: type === 'default' ? '' : String(request[type]) };
  if (remove && (home ?? survive ?? read_replicas ?? only) === undefined)
    return { subject, rule: undefined };
  if (remove || home === undefined)
    throw themisError('INVALID_FIELD', {
      message: remove
        ? '--remove takes only the namespace, shard key or default whose policy it removes'
        : `--home is required: give the region of the leader, as in --home ${only?.[0] ?? 'eu'}`,
    });
  const sorted = (names: readonly string[] = []): string[] => [...new Set(names)].sort();
  return {
    subject,
    rule: {
      home,
      survive: survive ?? 'node',
      readReplicas: sorted(read_replicas),
      only: sorted(only),
    },
  };
}

export function definitionOf({ subject, rule }: Policy): PolicyDefinition {
  return {
    ...subject,
    home: rule?.home,
    survive: rule?.survive,
    read_replicas: rule?.readReplicas ?? [],
    only: rule?.only ?? [],
  };
}
