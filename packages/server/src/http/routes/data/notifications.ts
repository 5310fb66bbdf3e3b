import { Listener } from '@themisdb/sql-session';
import { z } from 'zod';
import { authorize, mustNotHaveExpired } from '../../../requests/pipeline.ts';
import { problemText } from '../../../requests/problem.ts';
import { dataRead } from '../../routing/placement.ts';
import type { RequestContext } from '../../routing/request-context.ts';
import { defineRoute, type Route } from '../../routing/route.ts';
import { eventStreamType, negotiate } from '../../transport/media-type.ts';
import { empty, eventHeaders } from '../../transport/response.ts';
import { Pulse } from './change-stream.ts';

export const notificationRoutes: readonly Route[] = [
  defineRoute({
    tag: 'changes',
    method: 'GET',
    path: '/notifications',
    runs: dataRead,
    permission: 'entity:read',
    summary: 'Listen on channels of NOTIFY, as server-sent events.',
    description:
      'The stream has the notifications that commit after its first comment, in commit order. It cannot be resumed. A failed stream ends with a `problem` event, as does that of a client that has fallen too far behind.',
    query: z.strictObject({
      channels: z
        .string()
        .regex(
          /^[^,]{1,63}(,[^,]{1,63}){0,99}$/,
          'expected 1 to 100 names of up to 63 bytes, separated by commas',
        )
        .meta({ description: 'The names of the channels, separated by commas.' }),
    }),
    headers: ['Accept'],
    responses: {
      200: {
        description: 'The stream.',
        schema: z.object({ channel: z.string(), payload: z.string(), pid: z.number() }),
        mediaTypes: [eventStreamType],
      },
    },
    errors: ['TOO_MANY_REQUESTS'],
    handle(ctx, { query }) {
      negotiate(ctx.header('accept'), [eventStreamType]);
      if (ctx.method === 'HEAD') return empty(200, { 'content-type': eventStreamType });
      ctx.takeStreamSlot();
      return {
        status: 200,
        contentType: eventStreamType,
        headers: eventHeaders,
        stream: streamNotifications(ctx, query.channels.split(',')),
      };
    },
  }),
];

async function* streamNotifications(
  ctx: RequestContext,
  channels: readonly string[],
): AsyncGenerator<string> {
  const pulse = new Pulse(ctx);
  let wake: (() => void) | undefined;
  let failure = undefined as Error | undefined;
  const listener = new Listener(ctx.services.sql.notifications, ctx.session, {
    notified: () => wake?.(),
    terminate(error) {
      failure = error;
      wake?.();
    },
  });
  const woken = (signal: AbortSignal): Promise<void> =>
    new Promise((resolve) => signal.addEventListener('abort', (wake = () => resolve())));
  try {
    for (const channel of channels) await listener.listen(channel);
    listener.endTransaction(true);
    yield pulse.sent(': listening\n\n');
    while (!pulse.isOver) {
      if (failure !== undefined) throw failure;
      mustNotHaveExpired(ctx);
      await authorize(ctx, 'entity:read');
      if (listener.hasQueued)
        for (const each of listener.take()) yield pulse.sent(`data: ${JSON.stringify(each)}\n\n`);
      else if (pulse.isDue) yield pulse.sent(': still here\n\n');
      else await pulse.wait(woken);
    }
  } catch (error) {
    yield `event: problem\ndata: ${problemText(ctx.problemOf(error))}\n\n`;
  } finally {
    listener.close();
    pulse.end();
  }
}
