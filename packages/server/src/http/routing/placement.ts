import { resolveReference, type EntityReference } from '@themisdb/database';
import { tokenOf, tokenOfShardKey } from '@themisdb/sharding';
import { looksLikeUrn } from '@themisdb/protocol';
import type { RequestContext } from './request-context.ts';
import { type HttpResponse } from '../transport/response.ts';

type PathParams = Readonly<Record<string, string>>;

/**
 * The node on which a request runs:
 *
 * - `here`: the node that received the request, without any consistency guarantee.
 * - `catalog`: the receiving node, once its catalog is as fresh as X-Themis-Consistency requires. With
 *   `isPlanning`, the local catalog is used as it is while shard 1 has no leader, just as when a query runs.
 * - `read`: the receiving node, whose transaction contacts the shards that it reads. `consistency`
 *   overrides the header. With `ringToken`, a strong read runs on the leader of the token's shard.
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
       * Returns the ring token of the entity that the request names, or undefined if it names none.
       * Throws if the name is invalid.
       */
      readonly ringToken?: (ctx: RequestContext, path: PathParams) => bigint | undefined;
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
      return tokenOf(collection, uuid);
    },
  };
}

/** Returns the placement of a request that has a shard key, given as its ring token. */
export function nearToken(placement: Placement, ringToken: bigint | undefined): Placement {
  if (ringToken === undefined) return placement;
  return placement.type === 'read'
    ? { ...placement, ringToken }
    : { type: 'write', ringToken: () => ringToken };
}

/** Whether the request's namespace is co-located on one of several shards. */
export function isColocated({ services: { data }, namespace }: RequestContext): boolean {
  return data.shardMap.shards.length > 1 && data.store.catalog().isColocated(namespace);
}

/** Sends every read and write of a co-located namespace to its shard. */
export function nearNamespace(ctx: RequestContext, placement: Placement): Placement {
  const isAboutData = placement.type === 'read' || placement.type === 'write';
  return isAboutData && isColocated(ctx)
    ? nearToken(placement, tokenOfShardKey(ctx.namespace))
    : placement;
}

/**
 * Adds `X-Themis-Placement`, from which clients and routers learn how to route the keys of a collection, and
 * `X-Themis-Shard-Key`, the percent-encoded attribute by which they route an entity that has no key yet.
 */
export function withPlacementRule(
  { services: { data }, namespace }: RequestContext,
  reference: string | undefined,
  response: HttpResponse,
): HttpResponse {
  if (reference === undefined || data.shardMap.shards.length === 1) return response;
  const name = looksLikeUrn(reference) ? reference.split(':')[4]! : reference.split(/[/:]/, 1)[0]!;
  const collection = data.store.catalog().find(namespace, name);
  if (collection === undefined || collection.colocatedIn !== undefined) return response;
  const rule = `${namespace}/${name}=${collection.shardKey === undefined ? 'uuid' : 'shard-key'}`;
  const { shardKey } = collection;
  const attribute =
    shardKey === undefined ? {} : { 'x-themis-shard-key': encodeURIComponent(shardKey) };
  return {
    ...response,
    headers: { ...response.headers, 'x-themis-placement': rule, ...attribute },
  };
}

/**
 * Adds `X-Themis-Owner`, which tells the client that the node it has just contacted holds all
 * transactions and cursors whose IDs have the same prefix as `id`.
 */
export function withOwner(
  { transport, services }: RequestContext,
  id: string | undefined,
  response: HttpResponse,
): HttpResponse {
  if (id === undefined || transport.forwardedBy !== undefined || !services.cluster.nodes.hasOthers)
    return response;
  return { ...response, headers: { ...response.headers, 'x-themis-owner': id.split('-')[0]! } };
}
