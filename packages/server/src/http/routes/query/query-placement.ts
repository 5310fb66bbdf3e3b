import { isThemisError, type Awaitable } from '@themisdb/base';
import { uuidNamespaceOf } from '@themisdb/protocol';
import { type QueryRequest, type QueryRun } from '@themisdb/query';
import { tokenOf, tokenOfShardKey, uuidOfKey } from '@themisdb/sharding';
import {
  dataWrite,
  routedByRingToken,
  withPlacementRule,
  type Placement,
} from '../../routing/placement.ts';
import type { RequestContext } from '../../routing/request-context.ts';
import { withHeaders, type HttpResponse } from '../../transport/response.ts';
import { locate } from './shards.ts';

interface QueryInput {
  readonly body: {
    readonly query: string;
    readonly params?: QueryRequest['params'];
    readonly consistency?: string | undefined;
    readonly shard_key?: string | undefined;
    readonly options?:
      | {
          readonly consistency?: string | undefined;
          readonly shardKey?: string | number | undefined;
        }
      | undefined;
  };
}

/**
 * Chooses the node that runs a query. If the request has a shard key, this is the leader of the shard
 * that owns the key. Any other read-only query starts on the node that received it, and is forwarded if
 * that node has no replica of the first shard that the query reads.
 */
export function placementOfQuery(ctx: RequestContext, { body }: QueryInput): Awaitable<Placement> {
  const { queries } = ctx.services.database;
  const read: Placement = {
    type: 'read',
    followsData: true,
    consistency: body.consistency ?? body.options?.consistency,
  };
  const ringToken = ringTokenOf(ctx, body);
  const ofText = (): Placement => {
    if (!queries.modifies(body.query)) return routedByRingToken(read, ringToken);
    if (ctx.isKeyed) ctx.recordToken ??= tokenOfOnlyEntity(ctx, body);
    return routedByRingToken(dataWrite, ringToken);
  };
  // An invalid query modifies nothing, so any node can report its errors.
  const ofInvalid = (error: unknown): Placement => {
    if (!isThemisError(error)) throw error;
    return read;
  };
  try {
    const reading = ctx.preparse(body.query);
    return reading === undefined ? ofText() : reading.then(ofText).catch(ofInvalid);
  } catch (error) {
    return ofInvalid(error);
  }
}

/**
 * Returns the ring token of the only entity that a query accesses, assuming a collection without a shard key. The
 * catalog is not consulted, so every node places the idempotency record of a request alike.
 */
function tokenOfOnlyEntity(
  { services, namespace }: RequestContext,
  { query: text, params }: QueryInput['body'],
): bigint | undefined {
  const { entity } = services.database.queries.access({ text, params });
  if (entity === undefined) return undefined;
  const placement = { uuidNamespace: uuidNamespaceOf(namespace) };
  return tokenOf({}, uuidOfKey(placement, entity.key));
}

/** The position on the hash ring of the request's shard key, if it has one. */
export function ringTokenOf(
  ctx: RequestContext,
  { shard_key: key, options }: QueryInput['body'],
): bigint | undefined {
  // A shard key value also decides which shard stores the idempotency record. An entity reference must
  // not decide that, because its position on the hash ring depends on this node's catalog. A retry on
  // another node might then look for the record on a different shard.
  const value = key === undefined ? options?.shardKey : /[/:]/.test(key) ? undefined : key;
  if (value !== undefined) return (ctx.recordToken = tokenOfShardKey(value));
  try {
    return key === undefined ? undefined : locate(ctx, key).token;
  } catch (error) {
    // The handler reports an invalid reference.
    if (!isThemisError(error)) throw error;
    return undefined;
  }
}

/**
 * Adds the response header `X-Themis-Routing-Parameter`, which names the bind parameter that selects the query's shard.
 * If its value is a `_key`, the name is followed by `=` and the collection.
 */
export function withRoutingParameter(
  ctx: RequestContext,
  run: QueryRun,
  response: HttpResponse,
): HttpResponse {
  const parameter = ctx.services.data.shardMap.shards.length > 1 && run.routingParameter;
  if (!parameter) return response;
  const { name, collection } = parameter;
  const value = collection === undefined ? name : `${name}=${collection}`;
  const headers = { 'x-themis-routing-parameter': value };
  return withPlacementRule(ctx, collection, withHeaders(response, headers));
}
