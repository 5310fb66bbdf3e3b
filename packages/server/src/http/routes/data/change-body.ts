import type { ChangeBody } from '@themisdb/protocol';
import { formatTimestamp, type Change } from '@themisdb/storage';
import type { RequestContext } from '../../routing/request-context.ts';
import { here, type Placement } from '../../routing/placement.ts';

/**
 * The feed is read on the node that received the request. If the token comes from a node that is ahead of
 * this one, this node catches up first.
 */
export function placementOfFeed(ctx: RequestContext, after: string | undefined): Placement {
  const { store } = ctx.services.database;
  const isAhead = after !== undefined && after !== 'now' && !store.hasReached(after);
  return isAhead ? { type: 'fresh', consistency: 'strong' } : here;
}

export function changeBody(change: Change): ChangeBody {
  const { token, timestamp, operation, namespace, collection, urn, document, previousVersion } =
    change;
  return {
    token,
    timestamp: formatTimestamp(timestamp),
    operation,
    namespace,
    collection,
    ...(urn === undefined ? {} : { urn }),
    ...(document === undefined ? {} : { document }),
    ...(previousVersion === undefined ? {} : { previous_rev: formatTimestamp(previousVersion) }),
  };
}
