import { setMaxListeners } from 'node:events';
import { isThemisError } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import { forwardRequest } from '../../routing/forward-request.ts';
import { here } from '../../routing/placement.ts';
import type { RequestContext } from '../../routing/request-context.ts';
import { defineRoute, type Route } from '../../routing/route.ts';
import { empty } from '../../transport/response.ts';

const idLengthMax = 128;

const kinds = [
  { of: 'cursor', tag: 'query', permission: 'query:run', verb: 'Close' },
  { of: 'transaction', tag: 'transactions', permission: 'transaction:use', verb: 'Roll back' },
] as const;

export const callRoutes: readonly Route[] = kinds.map(({ of, verb, ...place }) =>
  defineRoute({
    ...place,
    method: 'DELETE',
    path: `/calls/{id}/${of}`,
    runs: here,
    summary: `${verb} the ${of} of a request whose response was not received.`,
    description: `A client that cancels a request never receives the id of the ${of} that the request opened, so this route takes the request's X-Themis-Call value instead. Any node accepts the DELETE. If it arrives before the original request, the original request fails with REQUEST_CANCELLED.`,
    params: { id: 'The value of X-Themis-Call in the cancelled request.' },
    responses: { 204: { description: `No ${of} of the call is open on any connected node.` } },
    errors: ['TOO_MANY_REQUESTS'],
    async handle(ctx, { params }) {
      const callId = params['id']!;
      if (callId.length > idLengthMax)
        throw themisError('INVALID_FIELD', {
          message: `the id of a call has at most ${idLengthMax} characters, but this one has ${callId.length}`,
        });
      const { namespace, principal } = ctx;
      await ctx.services.database.calls[of].abandon({ namespace, principal, callId });
      if (ctx.transport.forwardedBy === undefined) await relayToAll(ctx);
      return empty(204);
    },
  }),
);

/** Any node may hold the resource, because the call may have been forwarded, retried or load-balanced. */
async function relayToAll(ctx: RequestContext): Promise<void> {
  const { nodes } = ctx.services.cluster;
  const peers = [...new Set([...nodes.ids, ...nodes.servingIds])]
    .flatMap((id) => nodes.peerOf(id) ?? [])
    .filter(({ state }) => state === 'up');
  // Limits the concurrent relays, so that a wave of timeouts does not add to the overload that caused it.
  if (peers.length > 0) ctx.takeStreamSlot();
  setMaxListeners(0, ctx.presence);
  await Promise.all(
    peers.map((peer) =>
      forwardRequest(peer, ctx).catch((error: unknown) => {
        // A node that fails loses its cursors and transactions, and one that is cut off expires them.
        if (!isThemisError(error)) throw error;
      }),
    ),
  );
}
