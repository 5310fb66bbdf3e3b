import { andThen, hasCode, type Awaitable } from '@themisdb/base';
import { revealsState, tokenAhead } from '@themisdb/cluster';
import { mustBeAllowed } from '@themisdb/database';
import { formatTimestamp } from '@themisdb/storage';
import type { HttpResponse } from '../transport/response.ts';
import { replayedResponse } from '../transport/write-response.ts';
import { freshnessOf } from './consistency.ts';
import { audited } from './audited.ts';
import type { RequestContext } from './request-context.ts';
import type { Placement } from './placement.ts';
import type { Route, RouteInput } from './route.ts';
import { readInput, type PathValues } from './route-input.ts';
import { RoutedRequest } from './routed-request.ts';
import { requiresSignature, mustBeSigned } from './signed.ts';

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
  try {
    mustBeAllowed(ctx, permission, isAllowed);
  } catch (error) {
    if (ctx.transport.forwardedBy === undefined) throw error;
    // The forwarding node allowed the request, so it may have newer users, logins or grants than this node.
    await ctx.services.access.catchUp();
    mustBeAllowed(ctx, permission, isAllowed);
  }
  ctx.permission = permission;
  if (ctx.principal.type === 'user' && route.isAlwaysServed !== true) {
    ctx.services.access.mustBeCurrent();
  }
  let input: Awaitable<Input> | undefined;
  const withInput = <Result>(use: (input: Input) => Awaitable<Result>): Awaitable<Result> =>
    andThen((input ??= readInput(route, ctx, path)), use);
  const execute = (): Awaitable<HttpResponse> =>
    withInput((given) => runHandler(route, ctx, given));
  const runs = transactionOf(route, ctx) ?? route.runs;
  const placing =
    typeof runs === 'function' ? withInput((given) => runs(ctx, given as never)) : runs;
  let placement = placing instanceof Promise ? await placing : placing;
  if (ctx.services.sharded !== undefined) placement = await awaitCommitToken(ctx, placement);
  switch (placement.type) {
    case 'here':
      return execute();
    case 'fresh': {
      const modes = freshnessOf(ctx, placement.consistency);
      const waiting = cluster.requests.awaitFresh(ctx, modes);
      if (waiting !== undefined) await waiting;
      return await withReadToken(ctx, execute);
    }
    case 'anywhere':
      return cluster.requests.anywhere(
        new RoutedRequest(ctx, async () => {
          // A route that names its entities refreshes only their shard.
          if (route.concerns !== 'entity') {
            const { store } = ctx.services.database;
            await store.refresh({ sinceMs: ctx.arrivedMs });
          }
          return withReadToken(ctx, execute);
        }),
      );
    case 'manager':
    case 'leader':
      return await cluster.requests.atLeader(
        new RoutedRequest(ctx, () => withReadToken(ctx, execute)),
      );
    case 'owner':
      return cluster.requests.atOwner(new RoutedRequest(ctx, async () => execute()), {
        ...placement,
        findStoredResponse: (otherwise) => findResponse(ctx, otherwise),
        fence: () => fence(ctx),
      });
  }
}

function runHandler(route: Route, ctx: RequestContext, input: Input): Awaitable<HttpResponse> {
  // The permission may have been revoked while the body was being received.
  if (ctx.denied !== undefined) throw ctx.denied;
  const { body } = input;
  const run = (): Awaitable<HttpResponse> => route.handle(ctx, input as never);
  const signed = requiresSignature(route) ? mustBeSigned(route, ctx, body) : undefined;
  return andThen(signed, () =>
    ctx.withCommitTimeout(
      route.audit === undefined ? run() : audited(ctx, route.audit, { body, run }),
    ),
  );
}

/**
 * Adapts the placement to a database with several shards, after waiting for any commit token in the
 * request. Such a
 * database gets a read timestamp from the shard leaders, which satisfies every consistency level.
 */
async function awaitCommitToken(ctx: RequestContext, placement: Placement): Promise<Placement> {
  if (placement.type !== 'fresh' && placement.type !== 'leader') return placement;
  ctx.services.cluster.mustNotBeRemoved();
  const consistency = placement.type === 'fresh' ? placement.consistency : undefined;
  const tokens = freshnessOf(ctx, consistency).flatMap((mode) =>
    mode.type === 'atLeast' ? [mode.timestamp] : [],
  );
  const { store } = ctx.services.database;
  for (const asOf of tokens) {
    try {
      await store.refresh({ asOf });
    } catch (error) {
      throw hasCode(error, 'SNAPSHOT_IN_FUTURE') ? tokenAhead(asOf, store.lastCommit) : error;
    }
  }
  return { type: 'anywhere' };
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
 * Attaches the latest commit that this node has seen, as a commit token, to the response and to errors
 * that depend on the data.
 */
async function withReadToken(
  ctx: RequestContext,
  run: () => Awaitable<HttpResponse>,
): Promise<HttpResponse> {
  let response: HttpResponse;
  try {
    response = await run();
  } catch (error) {
    if (revealsState(error)) ctx.readToken = readToken(ctx);
    throw error;
  }
  if (response.headers?.['x-themis-commit-token'] !== undefined) return response;
  return { ...response, headers: { ...response.headers, 'x-themis-commit-token': readToken(ctx) } };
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
