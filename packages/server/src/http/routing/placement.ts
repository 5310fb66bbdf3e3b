import { merge } from '@themisdb/base';
import { findNamed, ringTokenOfWhole } from '@themisdb/catalog';
import { resolveReference, type EntityReference } from '@themisdb/database';
import { ringTokenOf, tokenOf, tokenOfShardKey, tokenText } from '@themisdb/sharding';
import { looksLikeUrn } from '@themisdb/protocol';
import type { RequestContext } from './request-context.ts';
import { withHeaders, type HttpResponse } from '../transport/response.ts';

type PathParams = Readonly<Record<string, string>>;

/**
 * The node on which a request runs:
 *
 * - `here`: the node that received the request, without any consistency guarantee.
 * - `catalog`: the receiving node, once its catalog is as fresh as X-Themis-Consistency requires. If
 *   `isPlanning` is set and shard 1 has no leader, the node uses its current catalog instead of waiting.
 * - `read`: the receiving node, whose transaction contacts the shards that it reads. `consistency`
 *   overrides the header. `ringToken` is a position on the hash ring; if it is given, a strong read runs
 *   on the leader of the shard that owns that position.
 * - `write`: the leader of the first shard that the request writes to, which saves RPCs. This is the shard
 *   that owns `ringToken`, if given, and otherwise the shard that owns the idempotency record.
 * - `leader`: the leader of shard 1, which holds the catalog and the users. If there is no leader, the
 *   request waits for an election.
 * - `manager`: also the leader of shard 1, for operations on the cluster.
 * - `owner`: the node that holds the given transaction or cursor.
 */
export type Placement =
  | { readonly type: 'here' }
  | { readonly type: 'catalog'; readonly isPlanning?: boolean }
  | {
      readonly type: 'read';
      readonly consistency?: string | undefined;
      readonly ringToken?: bigint | undefined;
      /**
       * Whether to forward the request if it turns out to read a single shard of which this node has no
       * replica.
       */
      readonly followsData?: boolean | undefined;
    }
  | {
      readonly type: 'write';
      /**
       * Returns the position on the hash ring of the entity that the request names, or undefined if it
       * names none. Throws if the name is invalid.
       */
      readonly ringToken?: (ctx: RequestContext, path: PathParams) => bigint | undefined;
      /** A transaction that the request retries. Only its node can grant priority, and is tried first. */
      readonly retryOf?: string | undefined;
    }
  | { readonly type: 'leader' }
  | { readonly type: 'manager' }
  | {
      readonly type: 'owner';
      readonly of: 'transaction' | 'cursor';
      readonly id: string;
      /** Whether the request commits, so that its outcome is unknown if the response is lost. */
      readonly commits?: boolean;
    };

export const here: Placement = { type: 'here' };
export const currentCatalog: Placement = { type: 'catalog' };
export const planningCatalog: Placement = { type: 'catalog', isPlanning: true };
export const dataRead: Placement = { type: 'read' };
export const dataWrite: Placement = { type: 'write' };
export const leader: Placement = { type: 'leader' };
export const manager: Placement = { type: 'manager' };

/** Returns the placement of a write whose first entity is `reference`. */
export function writeOf(reference: (path: PathParams) => EntityReference | undefined): Placement {
  return {
    type: 'write',
    ringToken({ services: { data }, namespace }, path) {
      const named = reference(path);
      if (named === undefined) return undefined;
      const { collection, uuid } = resolveReference(data.store.catalog(), namespace, named);
      return ringTokenOf(collection.home, tokenOf(collection, uuid));
    },
  };
}

/**
 * Adjusts a placement so that the request runs on the shard that owns `ringToken`, the position of the
 * request's shard key on the hash ring.
 */
export function routedByRingToken(placement: Placement, ringToken: bigint | undefined): Placement {
  if (ringToken === undefined) return placement;
  return placement.type === 'read'
    ? merge(placement, { ringToken })
    : {
        type: 'write',
        ringToken: () => ringToken,
        retryOf: placement.type === 'write' ? placement.retryOf : undefined,
      };
}

/** Whether the request's namespace is co-located on one of several shards. */
export function isColocated({ services: { data }, namespace }: RequestContext): boolean {
  return data.shardMap.shards.length > 1 && data.store.catalog().isColocated(namespace);
}

/**
 * If the request's namespace is co-located on one shard, adjusts the placement of a read or write so
 * that it runs on that shard.
 */
export function routedByNamespace(ctx: RequestContext, placement: Placement): Placement {
  const isAboutData = placement.type === 'read' || placement.type === 'write';
  return isAboutData && isColocated(ctx)
    ? routedByRingToken(placement, tokenOfShardKey(ctx.namespace))
    : placement;
}

/**
 * Adds the response headers from which clients and routers learn to send requests directly to the right
 * shard. `X-Themis-Placement` says how the keys of the collection map to shards. `X-Themis-Shard-Key`
 * has the percent-encoded name of the shard key attribute, which is needed for a new entity that has no
 * key yet.
 */
export function withPlacementRule(
  { services: { data }, namespace }: RequestContext,
  reference: string | undefined,
  response: HttpResponse,
): HttpResponse {
  if (reference === undefined || data.shardMap.shards.length === 1) return response;
  const name = looksLikeUrn(reference) ? reference.split(':')[4]! : reference.split(/[/:]/, 1)[0]!;
  // The name returns in a header, so it must be plain.
  if (!/^[\w.-]+$/.test(name)) return response;
  const collection = findNamed(name, (each) => data.store.catalog().find(namespace, each));
  if (collection === undefined || collection.colocatedIn !== undefined) return response;
  const { shardKey } = collection;
  const token = ringTokenOfWhole(collection);
  const spread = shardKey === undefined ? 'uuid' : 'shard-key';
  const rule = `${namespace}/${name}=${token === undefined ? spread : `whole@${tokenText(token)}`}`;
  const headers: Record<string, string> = { 'x-themis-placement': rule };
  if (shardKey !== undefined) headers['x-themis-shard-key'] = encodeURIComponent(shardKey);
  return withHeaders(response, headers);
}

/**
 * Adds the response header `X-Themis-Owner`, whose value is the prefix of `id`. All transactions and
 * cursors whose IDs have this prefix live on this node, so the client can send their requests here
 * directly.
 */
export function withOwner(
  { transport, services }: RequestContext,
  id: string | undefined,
  response: HttpResponse,
): HttpResponse {
  if (id === undefined || transport.forwardedBy !== undefined || !services.cluster.nodes.hasOthers)
    return response;
  return withHeaders(response, { 'x-themis-owner': id.split('-')[0]! });
}

/** The headers of the response to a statement that has begun a transaction on this node. */
export function headersOfBegun(id: string): Record<string, string> {
  return { 'x-themis-transaction': id, 'x-themis-owner': id.split('-')[0]! };
}
