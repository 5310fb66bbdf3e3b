import { z } from 'zod';
import { themisError, type LiveQueryBody, type SessionBody } from '@themisdb/protocol';
import type { SessionSignal } from '@themisdb/sql-session';
import { sessionsOf, signalSession } from '../../../requests/monitoring.ts';
import { fromAllNodes, unreachableSchema } from '../../../requests/node-reports.ts';
import { here } from '../../routing/placement.ts';
import { defineRoute, type Route } from '../../routing/route.ts';
import { empty, json } from '../../transport/response.ts';

const session: z.ZodType<SessionBody> = z
  .object({
    pid: z.int(),
    node: z.int(),
    namespace: z.string(),
    user: z.string(),
    application: z.string(),
    address: z.string().optional(),
    state: z.enum(['active', 'idle', 'idle in transaction', 'idle in transaction (aborted)']),
    started: z.string(),
    state_changed: z.string(),
    transaction_started: z.string().optional(),
    transaction_ms: z.number().optional(),
    query_started: z.string().optional(),
    query: z
      .string()
      .meta({ description: 'The beginning of the running statement, or else of the last one.' }),
    progress: z
      .string()
      .optional()
      .meta({ description: 'How far a large statement has come, such as "40000 rows written".' }),
    waiting_for: z
      .enum(['row lock', 'table lock', 'advisory lock'])
      .optional()
      .meta({ description: 'A wait appears within half a second.' }),
    blocked_by: z
      .array(z.int())
      .meta({ description: 'Process IDs. A request without a session has the ID 0.' }),
  })
  .meta({ id: 'SqlSession' });

const liveQuery: z.ZodType<LiveQueryBody> = z
  .object({
    node: z.int(),
    namespace: z.string(),
    user: z.string(),
    query: z.string().meta({ description: 'Without its literals and parameters.' }),
    subscriptions: z.int(),
    runs: z.int(),
    total_ms: z.number().meta({ description: 'The time of all runs.' }),
    memory_bytes: z.int(),
  })
  .meta({ id: 'LiveQuery' });

const place = { tag: 'query', permission: 'query:manage', runs: here } as const;

export const sessionRoutes: readonly Route[] = [
  defineRoute({
    ...place,
    method: 'GET',
    path: '/api/admin/sessions',
    summary: 'List the SQL sessions of all nodes, with their blockers.',
    description: 'Covers every namespace in which the caller has the permission.',
    responses: {
      200: {
        description:
          'First the sessions that block others, and then those with the oldest transactions.',
        schema: z.object({ sessions: z.array(session), unreachable: unreachableSchema }),
      },
    },
    errors: [],
    handle: async (ctx) => json(200, await sessionsOf(ctx)),
  }),
  defineRoute({
    ...place,
    method: 'GET',
    path: '/api/admin/live',
    summary: 'List the live queries of the namespace, with their subscribers and cost.',
    responses: {
      200: {
        description: 'The 100 costliest of each node, in the order of their cost.',
        schema: z.object({ queries: z.array(liveQuery), unreachable: unreachableSchema }),
      },
    },
    errors: [],
    async handle({ services, namespace }) {
      const { found, unreachable } = await fromAllNodes(services, 'liveQueries', () => ({
        namespace,
      }));
      return json(200, {
        queries: found.flat().sort((a, b) => b.total_ms - a.total_ms),
        unreachable,
      });
    },
  }),
  signalRoute('cancel', 'Cancel the running statement of an SQL session.'),
  signalRoute(
    'terminate',
    'Roll back the transaction of an SQL session, and close its connection.',
  ),
];

function signalRoute(signal: SessionSignal, summary: string): Route {
  return defineRoute({
    ...place,
    method: 'POST',
    path: `/api/admin/sessions/{pid}/${signal}`,
    summary,
    params: { pid: 'The process ID, from GET /api/admin/sessions.' },
    responses: { 204: { description: 'Done. A commit that has already begun is not undone.' } },
    errors: ['QUERY_NOT_FOUND', 'CONNECTION_FAILED'],
    async handle(ctx, { params }) {
      const pid = params['pid']!;
      if (await signalSession(ctx, Number(pid), signal)) return empty(204);
      throw themisError('QUERY_NOT_FOUND', {
        message: `there is no SQL session with the process ID ${JSON.stringify(pid.slice(0, 100))}; themisdb sessions lists them`,
      });
    },
  });
}
