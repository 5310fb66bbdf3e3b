import { andThen, hasCode, isThemisError, merge, type Awaitable } from '@themisdb/base';
import { listsCommits, tokenAhead } from '@themisdb/cluster';
import {
  allowedForBrowsers,
  beginTransaction,
  idempotencyRecordKey,
  mustBeAllowed,
  refusedForBrowsers,
  serverWide,
  signedScopeOf,
  type Permission,
} from '@themisdb/database';
import { themisError } from '@themisdb/protocol';
import { formatTimestamp, idempotencyToken, isFarAhead, revealsState } from '@themisdb/storage';
import {
  admitToNamespace,
  audited,
  auditOperation,
  authorize,
  takeTurn,
  type OperationKind,
} from '../../requests/pipeline.ts';
import { eventStreamType } from '../transport/media-type.ts';
import { withHeaders, type HttpResponse } from '../transport/response.ts';
import { replayedResponse } from '../transport/write-response.ts';
import { auditedPart } from './audited-fields.ts';
import { readConsistency, writeConsistency } from './consistency.ts';
import {
  dataWrite,
  headersOfBegun,
  isColocated,
  leader,
  routedByNamespace,
  type Placement,
} from './placement.ts';
import { mustReachRecord } from './record-placement.ts';
import type { RequestContext } from './request-context.ts';
import { mustBeRouteOfQueries, mustHaveGrantedQueries } from './restricted-token.ts';
import { decodeParams, readInput, type PathValues } from './route-input.ts';
import type { Route, RouteInput } from './route.ts';
import { RoutedRequest } from './routed-request.ts';
import { isDryRun, mustBeSigned, requiresSignature } from './signed.ts';

/** The routes with these permissions count towards the limit of a namespace. Those for stopping an abuse do not. */
const ofNamespace: ReadonlySet<Permission> = new Set([
  'entity:read',
  'entity:write',
  'query:run',
  'collection:read',
  'collection:manage',
  'transaction:use',
  'changes:read',
]);

type Input = RouteInput<never, never>;

/**
 * Checks the caller's permission, reads and validates the input, and runs the handler on the node
 * responsible for the request.
 */
export async function runRoute(
  route: Route,
  ctx: RequestContext,
  path: PathValues,
): Promise<HttpResponse> {
  const { cluster, isAllowed } = ctx.services;
  const { permission } = route;
  let input: Awaitable<Input> | undefined;
  if (path.names[0] === 'urn') ctx.takeNamespaceOf(path.values[0]!);
  else if (route.body?.subject !== undefined && ctx.header('x-themis-namespace') === undefined) {
    // Reject an unauthenticated caller before reading the body.
    if (ctx.principal.type === 'anonymous') mustBeAllowed(ctx, permission, isAllowed);
    input = Promise.resolve().then(() => readInput(route, ctx, path));
    // Invalid input is reported below, after the permission check.
    const given = await input.catch(() => undefined);
    if (given !== undefined) ctx.takeNamespaceOf(route.body.subject(given.body));
  }
  const authorizing = authorize(ctx, permission, route.isAlwaysServed);
  if (authorizing !== undefined) await authorizing;
  if (ofNamespace.has(permission) && !freesResources(route)) admitToNamespace(ctx);
  const isBrowser = permission !== 'public' && ctx.services.database.isBrowser(ctx);
  if (isBrowser) mustBeForBrowsers(route);
  const needsSlot = isBrowser && !freesResources(route);
  const grants = signedScopeOf(ctx.principal)?.queries;
  if (grants !== undefined) mustBeRouteOfQueries(route, ctx);
  ctx.permission = permission;
  const bodyBytes = Number(ctx.header('content-length'));
  const receiving =
    bodyBytes <= ctx.bodyBytesMax && !ctx.takesStream ? takeTurn(ctx, bodyBytes, ctx) : undefined;
  if (receiving !== undefined) ctx.endTurn = await receiving;
  if (grants !== undefined) {
    input = await (input ?? readInput(route, ctx, path));
    await mustHaveGrantedQueries(grants, route, ctx);
    ctx.hidesErrors = true;
  }
  const withInput = <Result>(use: (input: Input) => Awaitable<Result>): Awaitable<Result> =>
    andThen((input ??= readInput(route, ctx, path)), use);
  const execute = (): Awaitable<HttpResponse> =>
    withInput((given) => (needsSlot ? runInSlot : runInTurn)(route, ctx, given));
  const isForOwner = cluster.replica.isMirror === true && isAboutNode(route);
  const runs = isForOwner ? leader : (transactionOf(route, ctx) ?? route.runs);
  const placing =
    typeof runs === 'function' ? withInput((given) => runs(ctx, given as never)) : runs;
  const placement = routedByNamespace(ctx, placing instanceof Promise ? await placing : placing);
  if (placement.type === 'catalog' || placement.type === 'read' || placement.type === 'write') {
    cluster.mustBeAbleToServe();
    const checking = setConsistency(ctx, placement);
    if (checking !== undefined) await checking;
  }
  switch (placement.type) {
    case 'here':
      return execute();
    case 'catalog':
      if (placement.isPlanning === true) {
        if (needsSync(ctx)) await trySyncCatalog(ctx);
        return await withReadToken(ctx, execute, isUnknownName);
      }
      if (needsSync(ctx)) await ctx.services.database.store.syncCatalog();
      return await withReadToken(ctx, execute);
    case 'read': {
      const read = (): Promise<HttpResponse> => withReadToken(ctx, execute, isCatalogError);
      const { ringToken, followsData } = placement;
      const { data } = ctx.services;
      if (ringToken !== undefined && ctx.consistency!.maxLagMs === 0)
        return await cluster.requests.nearShard(
          new RoutedRequest(ctx, read),
          data.shardMap.shardOf(ringToken),
        );
      const mayForward =
        followsData === true &&
        data.shards.size < data.shardCount &&
        ctx.transport.forwardedBy === undefined;
      return await (mayForward ? readLocallyOrForward(ctx, read) : read());
    }
    case 'write': {
      const retried =
        placement.retryOf === undefined
          ? undefined
          : await tryAtOwner(ctx, placement.retryOf, execute);
      if (retried !== undefined) return retried;
      const { shard, recordToken } = targetOfWrite(ctx, placement, path);
      if (recordToken !== undefined && ctx.isFirstAttempt) await mustReachRecord(ctx, recordToken);
      return await cluster.requests.nearShard(
        new RoutedRequest(ctx, () => withReadToken(ctx, execute, isCatalogError), true),
        shard,
      );
    }

    case 'manager':
    case 'leader':
      if (ctx.transport.forwardedBy === undefined) cluster.mustBeAbleToServe();
      return await cluster.requests.atLeader(
        new RoutedRequest(ctx, () => withReadToken(ctx, execute), route.method !== 'GET'),
      );
    case 'owner':
      if (runs !== route.runs && placement.id === 'begin') return await beginWith(ctx, execute);
      return await cluster.requests.atOwner(
        new RoutedRequest(ctx, () => withReadToken(ctx, execute, isUnknownName), placement.commits),
        {
          of: placement.of,
          id: placement.id,
          commits: placement.commits,
          findStoredResponse: (otherwise) => findResponse(ctx, otherwise),
          fence: () => fence(ctx),
        },
      );
  }
}

/** The routes that a session process leaves to its owner, which knows the whole node. */
function isAboutNode({ path }: Route): boolean {
  return /^\/(api\/(admin|v1)\/|(metrics|health|readyz|startupz|v1\/shard-map)$)/.test(path);
}

/** A user with a server-wide permission is trusted, and may use it through single sign-on. */
function mustBeForBrowsers({ method, path, permission }: Route): void {
  const name = `${method} ${path}`;
  if (!allowedForBrowsers.routes.has(name) && !serverWide.has(permission))
    throw refusedForBrowsers(name);
}

/** These routes never wait behind the statements of their sender. */
function freesResources({ method, path }: Route): boolean {
  if (method === 'DELETE') return path.startsWith('/cursor/') || path.startsWith('/calls/');
  return path === '/transaction/commit' || path === '/transaction/rollback';
}

/** The slot is kept until the response has been sent. A stream of events needs none, because it mostly waits. */
async function runInSlot(route: Route, ctx: RequestContext, input: Input): Promise<HttpResponse> {
  try {
    await ctx.services.database.statementSlots.enter(ctx, ctx);
    const response = await runInTurn(route, ctx, input);
    if (response.contentType === eventStreamType) ctx.leaveSlot();
    return response;
  } catch (error) {
    // The request may now be forwarded, and wait for a slot on another node.
    ctx.leaveSlot();
    throw error;
  }
}

function runInTurn(route: Route, ctx: RequestContext, input: Input): Awaitable<HttpResponse> {
  const turn = route.isAlwaysServed === true ? undefined : ctx.awaitTurn();
  return andThen(turn, () => runHandler(route, ctx, input));
}

/** Runs a request on the node of an earlier transaction. Returns undefined if that node is unavailable. */
async function tryAtOwner(
  ctx: RequestContext,
  id: string,
  execute: () => Awaitable<HttpResponse>,
): Promise<HttpResponse | undefined> {
  const owner = ctx.services.cluster.ids.find(id);
  const run = (): Promise<HttpResponse> => withReadToken(ctx, execute);
  if (owner.type === 'here') return await run();
  if (owner.type !== 'node' || ctx.transport.forwardedBy !== undefined) return undefined;
  try {
    const { response } = await new RoutedRequest(ctx, run).forward(owner.node);
    return response.status === 503 ? undefined : response;
  } catch (error) {
    if (hasCode(error, 'NOT_LEADER', 'NO_LEADER', 'CONNECTION_FAILED')) return undefined;
    throw error;
  }
}

/** Runs a read on this node, or forwards it once it needs a shard that this node does not hold. */
async function readLocallyOrForward(
  ctx: RequestContext,
  read: () => Promise<HttpResponse>,
): Promise<HttpResponse> {
  const consistency = ctx.consistency!;
  let remote: number | undefined;
  let hasReturned = false;
  const beforeRemoteRead = (shard: number): void => {
    // Once the first response has been sent, a cursor exists on this node, and the request can no
    // longer be forwarded.
    if (hasReturned) return;
    const { nearReplica } = ctx.services.cluster.shards.get(shard)!;
    if (nearReplica !== undefined && consistency.maxLagMs !== 0) return;
    remote = shard;
    throw themisError('NOT_LEADER', { message: `this node has no replica of shard ${shard}` });
  };
  ctx.consistency = merge(consistency, { beforeRemoteRead });
  try {
    return await read();
  } catch (error) {
    if (remote === undefined || listsCommits(error)) throw error;
  } finally {
    hasReturned = true;
  }
  return await ctx.services.cluster.requests.nearShard(new RoutedRequest(ctx, read), remote);
}

/** Queries are audited by their statements instead. */
const operationKinds: Partial<Record<Permission, OperationKind>> = {
  'entity:read': 'read',
  'changes:read': 'read',
  'entity:write': 'write',
  'collection:manage': 'schema',
};

function runHandler(route: Route, ctx: RequestContext, input: Input): Awaitable<HttpResponse> {
  // The permission may have been revoked while the body was being received.
  if (ctx.denied !== undefined) throw ctx.denied;
  const { body } = input;
  // The SDKs fetch the map on their own, and it has no data.
  const kind = route.path === '/v1/shard-map' ? undefined : operationKinds[route.permission];
  const run = (): Awaitable<HttpResponse> => {
    const auditing =
      kind &&
      auditOperation(ctx, kind, () => (kind === 'schema' ? { change: auditedPart(body) } : {}));
    return auditing === undefined
      ? route.handle(ctx, input as never)
      : auditing.then(() => route.handle(ctx, input as never));
  };
  const signed = requiresSignature(route) ? mustBeSigned(route, ctx, body) : undefined;
  return andThen(signed, () =>
    ctx.deadline.withCommitTimeout(
      route.audit === undefined || isDryRun(body)
        ? run()
        : audited(ctx, route.audit, [auditedPart(auditedChange(route.path, ctx, body))], run),
    ),
  );
}

/** The path of a collection does not identify it, because a header selects the namespace. */
function auditedChange(path: string, { namespace }: RequestContext, body: unknown): unknown {
  return path.startsWith('/collections/') ? { namespace } : body;
}

/** Reads the consistency from the request, and refuses a commit token that this database cannot have issued. */
function setConsistency(ctx: RequestContext, placement: Placement): Promise<void> | undefined {
  const { services } = ctx;
  const { clusterUuid } = services.cluster.nodes;
  const isWrite = placement.type === 'write';
  const inBody = placement.type === 'read' ? placement.consistency : undefined;
  try {
    ctx.consistency = isWrite
      ? writeConsistency(ctx, clusterUuid)
      : readConsistency(ctx, inBody, clusterUuid);
  } catch (error) {
    // An SDK that has outlived a cluster goes on with the token of its successor.
    ctx.readToken = readToken(ctx);
    throw error;
  }
  const { after } = ctx.consistency;
  const { store } = services.database;
  if (after === undefined || after <= store.lastCommit) return undefined;
  // A commit token that is ahead of this node's state is not necessarily invalid: another node of the
  // cluster may have issued it.
  const isPlausible = isWrite || services.cluster.nodes.hasOthers;
  if (isPlausible && !isFarAhead(after, services.env.clock)) return undefined;
  return store.beginSnapshot({ readOnly: true }).then((transaction) => {
    transaction.rollback();
    if (after > store.lastCommit) throw tokenAhead(after, store.lastCommit);
  });
}

interface WriteTarget {
  /** The shard on whose leader the write should run; undefined if no shard is better than another. */
  readonly shard?: number | undefined;
  /** The ring token of the idempotency record, if nothing else determined the shard. */
  readonly recordToken?: bigint;
}

function targetOfWrite(
  ctx: RequestContext,
  { ringToken }: Extract<Placement, { type: 'write' }>,
  path: PathValues,
): WriteTarget {
  const map = ctx.services.data.shardMap;
  if (map.shards.length === 1) return { shard: map.shards[0] };
  // The forwarding node may not know yet that the shard of the record has lost its leader.
  if (ctx.transport.forwardedBy !== undefined && !ctx.isFirstAttempt) return {};
  try {
    const token = ringToken?.(ctx, decodeParams(path.names, path.values));
    if (token !== undefined) return { shard: map.shardOf(token) };
    if (!ctx.isKeyed) return {};
    const recordToken = idempotencyToken(idempotencyRecordKey(ctx, ctx.placedKey));
    return { shard: map.shardOf(recordToken), recordToken };
  } catch (error) {
    if (!isThemisError(error)) throw error;
    // The handler will report an invalid name. An unknown collection may have to be created, so such a
    // write goes to the leader of the shard that holds the catalog.
    return isUnknownName(error) ? { shard: map.shards[0] } : {};
  }
}

const unknownNameCodes = [
  'COLLECTION_NOT_FOUND',
  'NAMESPACE_NOT_FOUND',
  'GRAPH_NOT_FOUND',
  'ANALYZER_NOT_FOUND',
  'INDEX_NOT_FOUND',
  'AQL_UNKNOWN_VARIABLE',
];

/**
 * Errors about the data itself. A stale catalog cannot cause them, because the shard first verifies that
 * the collection definitions are current.
 */
const dataErrorCodes = [
  'ENTITY_NOT_FOUND',
  'KEY_EXISTS',
  'UNIQUE_VIOLATION',
  'FOREIGN_KEY_VIOLATION',
  'PRECONDITION_FAILED',
  'IDEMPOTENCY_MISMATCH',
];

function isUnknownName(error: unknown): boolean {
  return hasCode(error, ...unknownNameCodes);
}

/** Whether an outdated catalog on this node could have caused the error, and the request has committed nothing. */
function isCatalogError(error: unknown): boolean {
  return revealsState(error) && !hasCode(error, ...dataErrorCodes) && !listsCommits(error);
}

/** Lets this node's catalog catch up after `error`, and returns whether the request should run again. */
async function hasNewerCatalog(
  ctx: RequestContext,
  version: number,
  error: unknown,
): Promise<boolean> {
  const { database } = ctx.services;
  if (!ctx.isRepeatable) return false;
  // Wait for shard 1 to have a leader only if the error is an unknown name.
  const mustKnow = isUnknownName(error) && ctx.consistency?.maxLagMs !== Infinity;
  if (mustKnow) await database.store.syncCatalog();
  else await trySyncCatalog(ctx);
  return database.store.catalog().version !== version;
}

/** Whether the requested consistency level may need fresher state than this node has applied so far. */
function needsSync({ consistency }: RequestContext): boolean {
  return consistency!.maxLagMs !== Infinity || consistency!.after !== undefined;
}

/** Lets this node's catalog catch up, unless shard 1 is unavailable. */
async function trySyncCatalog({ services: { cluster, database } }: RequestContext): Promise<void> {
  if (cluster.leadership.leader !== undefined)
    await database.store.syncCatalog()?.catch(() => undefined);
}

/** A request with an open transaction runs on the node that holds it. */
function transactionOf(route: Route, { transactionId }: RequestContext): Placement | undefined {
  if (transactionId === undefined) return undefined;
  if (route.headers?.includes('X-Themis-Transaction') !== true) return undefined;
  // These routes accept the transaction id in the body, and choose their own placement.
  if (route.path.startsWith('/transaction/')) return undefined;
  return { type: 'owner', of: 'transaction', id: transactionId };
}

/**
 * Adds a commit token to the response, which identifies the latest commit that this node has seen.
 * Errors that depend on the data, such as "not found", get the token too. For a co-located namespace,
 * the header `X-Themis-Placement` is also added.
 */
async function withReadToken(
  ctx: RequestContext,
  run: () => Awaitable<HttpResponse>,
  mayBeStale?: (error: unknown) => boolean,
): Promise<HttpResponse> {
  const { version } = ctx.services.database.store.catalog();
  let response: HttpResponse;
  try {
    response = await run();
  } catch (error) {
    // This node's catalog may lag behind shard 1.
    if (mayBeStale?.(error) === true && (await hasNewerCatalog(ctx, version, error)))
      return withReadToken(ctx, run);
    if (revealsState(error)) ctx.readToken = readToken(ctx);
    throw error;
  }
  if (isColocated(ctx))
    response = withHeaders(response, { 'x-themis-placement': `${ctx.namespace}=colocated` });
  if (response.headers?.['x-themis-commit-token'] !== undefined) return response;
  return withHeaders(response, { 'x-themis-commit-token': readToken(ctx) });
}

let lastRead: { readonly version: bigint; readonly text: string } = { version: -1n, text: '' };

function readToken(ctx: RequestContext): string {
  const version = ctx.services.database.store.lastCommit;
  if (version !== lastRead.version) lastRead = { version, text: formatTimestamp(version) };
  return lastRead.text;
}

function findResponse(ctx: RequestContext, otherwise: Error): Promise<HttpResponse> {
  return ctx.services.database.idempotency.once<HttpResponse>(
    ctx,
    async (key) => {
      await key!.find();
      throw otherwise;
    },
    replayedResponse,
  );
}

function fence(ctx: RequestContext): Promise<HttpResponse> {
  const { idempotency } = ctx.services.database;
  return ctx.wait(idempotency.once<HttpResponse>(ctx, (key) => key!.fence(), replayedResponse));
}

/** Begins a transaction on this node, and runs its first statement. */
async function beginWith(
  ctx: RequestContext,
  execute: () => Awaitable<HttpResponse>,
): Promise<HttpResponse> {
  const { cluster, database, isAllowed } = ctx.services;
  mustBeAllowed(ctx, 'transaction:use', isAllowed);
  cluster.mustBeAbleToServe();
  await setConsistency(ctx, dataWrite);
  const { id } = await beginTransaction(ctx.session, {});
  ctx.begunId = id;
  try {
    await database.calls.transaction.mustNotBeAbandoned(ctx);
    return withHeaders(await withReadToken(ctx, execute, isUnknownName), headersOfBegun(id));
  } catch (error) {
    // An error such as "not found" is a read of the transaction. After any other, the client begins another one.
    if (!revealsState(error)) {
      ctx.begunId = undefined;
      database.transactions.rollback(ctx, id).catch(() => undefined);
    }
    throw error;
  }
}
