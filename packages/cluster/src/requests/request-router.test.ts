import { describe, expect, test } from 'vitest';
import type { ThemisError } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import type { Leadership } from '../leadership/leadership.ts';
import { refusedOnArrival } from './outcome.ts';
import { OwnedIds } from './owned-ids.ts';
import type { ClusterRequest, Forwarded } from './request.ts';
import { RequestRouter, type Owned } from './request-router.ts';

interface TestResponse {
  readonly text: string;
  readonly isLeadershipConfirmed?: boolean;
}

const done: TestResponse = { text: 'done', isLeadershipConfirmed: true };
const nobodyStops = new AbortController().signal;

/** Creates a request that arrives at node 1. */
function requestOf(facts: Partial<ClusterRequest<TestResponse>>): ClusterRequest<TestResponse> {
  return {
    forwardedBy: undefined,
    isKeyed: false,
    isRepeatable: true,
    isClientGone: false,
    remainingMs: () => 10_000,
    signal: nobodyStops,
    presence: nobodyStops,
    run: () => Promise.resolve(done),
    forward: () => Promise.resolve({ response: done, refusal: undefined }),
    ...facts,
  };
}

/** Creates the router of node 1, with the given leader and a stopped clock. */
function routerOf(
  leader: number,
  confirm: () => Promise<void> = () => Promise.resolve(),
): RequestRouter {
  const leadership = {
    replica: { nodeId: 1, isAlone: false, awaitReadable: () => Promise.resolve() },
    leader,
    isLeading: leader === 1,
    awaitLeader: () => Promise.resolve(leader),
    awaitChange: () => Promise.resolve(),
    begin: () => Promise.resolve(1),
    confirm,
    setLeaderHint: () => undefined,
    notLeader: () => themisError('NOT_LEADER', { message: 'm' }),
  } as unknown as Leadership;
  return new RequestRouter({
    shards: new Map([[1, leadership]]),
    ids: new OwnedIds(1, 'AAAA'),
    clock: { nowMs: () => 0, monotonicMs: () => 0 },
    leaderWaitMs: 10_000,
  });
}

async function outcomeOf(work: Promise<TestResponse>): Promise<unknown> {
  return work.then(
    ({ text }) => text,
    ({ code }: ThemisError) => code,
  );
}

/**
 * Makes node 2 the leader, which responds with the given errors in order. Undefined stands for a
 * successful response.
 */
async function write(
  words: readonly (Error | undefined)[],
  facts: Partial<ClusterRequest<TestResponse>> = {},
): Promise<{ outcome: unknown; asked: number }> {
  let asked = 0;
  const forward = (): Promise<Forwarded<TestResponse>> => {
    const refusal = words[Math.min(asked++, words.length - 1)] as ThemisError | undefined;
    const response = refusal === undefined ? done : { text: refusal.code };
    return Promise.resolve({ response: response, refusal });
  };
  const outcome = await outcomeOf(routerOf(2).atLeader(requestOf({ ...facts, forward })));
  return { outcome, asked };
}

const stopped = themisError('SHUTTING_DOWN', { message: 'the server stopped before the end' });
const unknown = themisError('UNKNOWN_OUTCOME', { message: 'm' });
const keyed = { isKeyed: true };

describe('a request that another node leads', () => {
  test('is sent again when that node refused it because it stops', async () => {
    const refused = refusedOnArrival();
    expect(await write([refused, undefined])).toEqual({ outcome: 'done', asked: 2 });
  });

  test('is not run a second time when a stop interrupted it', async () => {
    expect(await write([stopped, undefined])).toEqual({ outcome: 'SHUTTING_DOWN', asked: 1 });
  });

  test('is sent again after an unknown outcome only under an idempotency key', async () => {
    expect(await write([unknown, undefined], keyed)).toEqual({ outcome: 'done', asked: 2 });
    const once = { outcome: 'UNKNOWN_OUTCOME', asked: 1 };
    expect(await write([unknown, undefined])).toEqual(once);
    const spent = { ...keyed, isRepeatable: false };
    expect(await write([unknown, undefined], spent)).toEqual(once);
  });

  test('is sent again if it only reads, and never has an unknown outcome', async () => {
    const safe = { isSafe: true };
    expect(await write([unknown, undefined], safe)).toEqual({ outcome: 'done', asked: 2 });
    const broken = themisError('CONNECTION_FAILED', { message: 'm', details: { sent: true } });
    const request = requestOf({
      ...safe,
      remainingMs: () => 0,
      forward: () => Promise.reject(broken),
    });
    expect(await outcomeOf(routerOf(2).atLeader(request))).toBe('NO_LEADER');
  });

  test.each([
    [true, 'UNKNOWN_OUTCOME'],
    [false, 'done'],
  ])(
    'is sent again after a broken connection only if it was not sent (%s)',
    async (sent, outcome) => {
      const errors = [themisError('CONNECTION_FAILED', { message: 'm', details: { sent } })];
      const forward = (): Promise<Forwarded<TestResponse>> =>
        errors.length > 0
          ? Promise.reject(errors.pop()!)
          : Promise.resolve({ response: done, refusal: undefined });
      expect(await outcomeOf(routerOf(2).atLeader(requestOf({ forward })))).toBe(outcome);
    },
  );

  test('stays unknown if the retry times out or meets a shutdown', async () => {
    const late = themisError('REQUEST_TIMEOUT', { message: 'm' });
    for (const word of [late, stopped]) {
      const outcome = await write([unknown, word], keyed);
      expect(outcome).toEqual({ outcome: 'UNKNOWN_OUTCOME', asked: 2 });
    }
    const full = themisError('DISK_FULL', { message: 'm' });
    expect(await write([unknown, full], keyed)).toEqual({ outcome: 'DISK_FULL', asked: 2 });
  });

  test('invites the client to change its key only if no attempt had an unknown outcome', async () => {
    const down = themisError('IDEMPOTENCY_SHARD_DOWN', { message: 'm' });
    const unsent = themisError('CONNECTION_FAILED', { message: 'm', details: { sent: false } });
    expect(await write([down], keyed)).toEqual({ outcome: 'IDEMPOTENCY_SHARD_DOWN', asked: 1 });
    for (const word of [down, unsent])
      expect(await write([unknown, word], keyed)).toEqual({ outcome: 'UNKNOWN_OUTCOME', asked: 2 });
  });

  test('is not forwarded a second time', async () => {
    const request = requestOf({ forwardedBy: 3 });
    expect(await outcomeOf(routerOf(2).atLeader(request))).toBe('NOT_LEADER');
  });
});

describe('a forwarded request that is interrupted by this node’s shutdown', () => {
  const owned = (commits: boolean): Owned<TestResponse> => ({
    of: 'transaction',
    id: 'n2-BBBBx',
    commits,
    findStoredResponse: (otherwise) => Promise.reject(otherwise),
    fence: () => Promise.reject(themisError('NO_LEADER', { message: 'm' })),
  });

  test('has an unknown outcome, unless it was not sent', async () => {
    const sent = requestOf({ forward: () => Promise.reject(stopped) });
    const notSent = requestOf({ forward: () => Promise.reject(refusedOnArrival()) });
    const router = routerOf(2);
    for (const send of [
      (request: ClusterRequest<TestResponse>) => router.atLeader(request),
      (request: ClusterRequest<TestResponse>) => router.atOwner(request, owned(true)),
    ]) {
      expect(await outcomeOf(send(sent))).toBe('UNKNOWN_OUTCOME');
      expect(await outcomeOf(send(notSent))).toBe('SHUTTING_DOWN');
    }
    expect(await outcomeOf(router.atOwner(sent, owned(false)))).toBe('SHUTTING_DOWN');
  });
});

describe('a node that was deposed without noticing', () => {
  const deposed = (): RequestRouter =>
    routerOf(1, () => Promise.reject(themisError('NO_LEADER', { message: 'm' })));
  const run = (work: Promise<TestResponse>): Promise<unknown> =>
    outcomeOf(deposed().atLeader(requestOf({ run: () => work })));

  test('returns the result of a commit, but not of a read', async () => {
    expect(await run(Promise.resolve(done))).toBe('done');
    expect(await run(Promise.resolve({ text: 'read' }))).toBe('NO_LEADER');
    expect(await run(Promise.resolve({ text: 'read', isLeadershipConfirmed: false }))).toBe(
      'NO_LEADER',
    );
  });

  test('reports missing data only if a commit proved its leadership', async () => {
    const gone = (details: object): Promise<TestResponse> =>
      Promise.reject(
        themisError('COLLECTION_NOT_FOUND', { message: 'm', details: { ...details } }),
      );
    expect(await run(gone({}))).toBe('NO_LEADER');
    expect(await run(gone({ committed: { line: 1 } }))).toBe('COLLECTION_NOT_FOUND');
    expect(await run(Promise.reject(themisError('DISK_FULL', { message: 'm' })))).toBe('DISK_FULL');
  });
});

test('a repeated commit is not called lost as long as it cannot be fenced off', async () => {
  const unreached = themisError('CONNECTION_FAILED', { message: 'm', details: { sent: false } });
  const request = requestOf({ isKeyed: true, forward: () => Promise.reject(unreached) });
  const commit: Owned<TestResponse> = {
    of: 'transaction',
    id: 'n2-BBBBx',
    commits: true,
    findStoredResponse: (otherwise) => Promise.reject(otherwise),
    fence: () => Promise.reject(themisError('NO_LEADER', { message: 'm' })),
  };

  expect(await outcomeOf(routerOf(3).atOwner(request, commit))).toBe('UNKNOWN_OUTCOME');
});

test.each([undefined, 3])(
  'the leadership check follows the read (forwarded by %s)',
  async (forwardedBy) => {
    const events: string[] = [];
    const router = routerOf(1, async () => void events.push('check'));
    const run = async (): Promise<TestResponse> => {
      await Promise.resolve();
      events.push('read');
      return { text: 'read' };
    };
    await router.atLeader(requestOf({ forwardedBy, run }));
    expect(events).toEqual(['read', 'check']);
  },
);
