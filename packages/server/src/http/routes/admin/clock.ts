import { isThemisError } from '@themisdb/base';
import { z } from 'zod';
import { here, leader } from '../../routing/placement.ts';
import { defineRoute, type Route } from '../../routing/route.ts';
import type { Services } from '../../../requests/services.ts';
import { json, type HttpResponse } from '../../transport/response.ts';

const nodeClock = z
  .object({
    id: z.int(),
    error: z.string().optional().meta({ description: 'Why the node did not respond.' }),
    cluster_time: z.string().optional(),
    offset_ms: z.int().optional().meta({
      description: 'How far the clock of its machine is ahead of cluster time.',
    }),
    retention_time: z.string().optional().meta({
      description:
        'The time that is used instead of cluster time to decide which data has expired. Present only while retention is on hold.',
    }),
    hold_remaining_ms: z.int().optional().meta({
      description:
        'How much longer the node must run until the hold on retention ends automatically.',
    }),
  })
  .meta({ id: 'NodeClock' });

const place = {
  tag: 'cluster',
  errors: [],
  responses: {
    200: {
      description: 'The clocks of all nodes.',
      schema: z.object({ nodes: z.array(nodeClock) }),
    },
  },
} as const;

const deadlineMs = 3000;

/** Routes for cluster time and the hold on retention. */
export const clockRoutes: readonly Route[] = [
  defineRoute({
    ...place,
    method: 'GET',
    path: '/api/admin/clock',
    permission: 'server:observe',
    runs: here,
    summary: 'Show the cluster time, clock offset and hold on retention of every node.',
    handle: ({ services }) => clocksOf(services, false),
  }),
  defineRoute({
    ...place,
    method: 'POST',
    path: '/api/admin/clock/confirm',
    permission: 'server:manage',
    runs: leader,
    audit: 'CLOCK_CONFIRMED',
    summary: 'Confirm that cluster time is correct, which ends the hold on retention.',
    description:
      'History, changes, points and idempotency records that have expired by cluster time are then deleted permanently. A node that does not respond keeps its hold, and is listed with an `error`.',
    handle: ({ services }) => clocksOf(services, true),
  }),
];

async function clocksOf({ cluster: { nodes } }: Services, confirm: boolean): Promise<HttpResponse> {
  const clockOf = async (id: number): Promise<z.infer<typeof nodeClock>> => {
    try {
      const reading = await nodes.clockAt(id, { confirm, deadlineMs });
      const { wallMs, clusterMs, retentionMs = clusterMs, holdRemainingMs } = reading;
      const hold = { retention_time: isoOf(retentionMs), hold_remaining_ms: holdRemainingMs };
      const time = { id, cluster_time: isoOf(clusterMs), offset_ms: wallMs - clusterMs };
      return holdRemainingMs > 0 ? { ...time, ...hold } : time;
    } catch (error) {
      if (!isThemisError(error)) throw error;
      return { id, error: error.message };
    }
  };
  return json(200, { nodes: await Promise.all(nodes.memberIds.map(clockOf)) });
}

function isoOf(ms: number): string {
  return new Date(ms).toISOString();
}
