import { andThen, hasCode, type Awaitable } from '@themisdb/base';
import { revealsState, tokenAhead } from '@themisdb/cluster';
import { mustBeAllowed } from '@themisdb/database';
import { formatTimestamp } from '@themisdb/storage';
import type { Answer } from '../wire/answer.ts';
import { replayedAnswer } from '../wire/written-answer.ts';
import { freshnessOf } from './consistency.ts';
import { audited } from './audited.ts';
import type { Exchange } from './exchange.ts';
import type { Placement } from './placement.ts';
import type { Route, RouteInput } from './route.ts';
import { readInput, type PathValues } from './route-input.ts';
import { RoutedRequest } from './routed-request.ts';
import { isOrder, mustBeSigned } from './signed.ts';

type Input = RouteInput<never, never>;

/**
 * Checks the caller's permission, reads and validates the input, and runs the handler on the node
 * responsible for the request.
 */
export async function runRoute(
  route: Route,
  exchange: Exchange,
  path: PathValues,
): Promise<Answer> {
  const { cluster, isAllowed } = exchange.services;
  const { permission } = route;
  try {
    mustBeAllowed(exchange, permission, isAllowed);
  } catch (error) {
    if (exchange.carrier.forwardedBy === undefined) throw error;
    // The node that forwarded the request has allowed it, so it may know of a newer user, login or right.
    await exchange.services.access.catchUp();
    mustBeAllowed(exchange, permission, isAllowed);
  }
  exchange.permission = permission;
  if (exchange.principal.type === 'user' && route.isAlwaysServed !== true) {
    exchange.services.access.mustBeCurrent();
  }
  let input: Awaitable<Input> | undefined;
  const withInput = <Result>(use: (input: Input) => Awaitable<Result>): Awaitable<Result> =>
    andThen((input ??= readInput(route, exchange, path)), use);
  const carryOut = (): Awaitable<Answer> =>
    withInput((given) => runHandler(route, exchange, given));
  const runs = transactionOf(route, exchange) ?? route.runs;
  const placing =
    typeof runs === 'function' ? withInput((given) => runs(exchange, given as never)) : runs;
  let placement = placing instanceof Promise ? await placing : placing;
  if (exchange.services.sharded !== undefined)
    placement = await atCommonMoment(exchange, placement);
  switch (placement.type) {
    case 'here':
      return carryOut();
    case 'fresh': {
      const modes = freshnessOf(exchange, placement.consistency);
      const waiting = cluster.requests.awaitFresh(exchange, modes);
      if (waiting !== undefined) await waiting;
      return await withReadToken(exchange, carryOut);
    }
    case 'anywhere':
      return cluster.requests.anywhere(
        new RoutedRequest(exchange, async () => {
          // A route of one entity asks its shard alone.
          if (route.concerns !== 'entity') {
            const { store } = exchange.services.database;
            await store.refresh({ sinceMs: exchange.arrivedMs });
          }
          return withReadToken(exchange, carryOut);
        }),
      );
    case 'manager':
    case 'leader':
      return await cluster.requests.atLeader(
        new RoutedRequest(exchange, () => withReadToken(exchange, carryOut)),
      );
    case 'owner':
      return cluster.requests.atOwner(new RoutedRequest(exchange, async () => carryOut()), {
        ...placement,
        findAnswer: (otherwise) => findAnswer(exchange, otherwise),
        fence: () => fence(exchange),
      });
  }
}

function runHandler(route: Route, exchange: Exchange, input: Input): Awaitable<Answer> {
  // The right may have been taken away while the body arrived.
  if (exchange.denied !== undefined) throw exchange.denied;
  const { body } = input;
  const run = (): Awaitable<Answer> => route.handle(exchange, input as never);
  const signed = isOrder(route) ? mustBeSigned(route, exchange, body) : undefined;
  return andThen(signed, () =>
    exchange.inTime(
      route.audit === undefined ? run() : audited(exchange, route.audit, { body, run }),
    ),
  );
}

/**
 * With several shards, every node asks their leaders for a moment at which all can be read. That is as fresh as any
 * level of consistency asks for.
 */
async function atCommonMoment(exchange: Exchange, placement: Placement): Promise<Placement> {
  if (placement.type !== 'fresh' && placement.type !== 'leader') return placement;
  exchange.services.cluster.mustNotBeRemoved();
  const consistency = placement.type === 'fresh' ? placement.consistency : undefined;
  const tokens = freshnessOf(exchange, consistency).flatMap((mode) =>
    mode.type === 'atLeast' ? [mode.timestamp] : [],
  );
  const { store } = exchange.services.database;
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
function transactionOf(route: Route, { transactionId }: Exchange): Placement | undefined {
  if (transactionId === undefined) return undefined;
  if (route.headers?.includes('X-Themis-Transaction') !== true) return undefined;
  // These routes can name the transaction in the body, and decide for themselves.
  if (route.path.startsWith('/transaction/')) return undefined;
  return { type: 'owner', of: 'transaction', id: transactionId };
}

/**
 * Adds the read token, the last commit this node has seen, to the answer and to errors that depend on the
 * state.
 */
async function withReadToken(exchange: Exchange, run: () => Awaitable<Answer>): Promise<Answer> {
  let answer: Answer;
  try {
    answer = await run();
  } catch (error) {
    if (revealsState(error)) exchange.readToken = readToken(exchange);
    throw error;
  }
  if (answer.headers?.['x-themis-token'] !== undefined) return answer;
  return { ...answer, headers: { ...answer.headers, 'x-themis-token': readToken(exchange) } };
}

let lastRead: { readonly version: bigint; readonly text: string } = { version: -1n, text: '' };

function readToken(exchange: Exchange): string {
  const version = exchange.services.database.store.lastCommit;
  if (version !== lastRead.version) lastRead = { version, text: formatTimestamp(version) };
  return lastRead.text;
}

function findAnswer(exchange: Exchange, otherwise: Error): Promise<Answer> {
  return exchange.services.database.idempotency.once<Answer>(
    exchange,
    async (key) => {
      await key!.find();
      throw otherwise;
    },
    replayedAnswer,
  );
}

function fence(exchange: Exchange): Promise<Answer> {
  const { idempotency } = exchange.services.database;
  return exchange.wait(idempotency.once<Answer>(exchange, (key) => key!.fence(), replayedAnswer));
}
