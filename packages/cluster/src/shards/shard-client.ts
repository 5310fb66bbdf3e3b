import { hasCode, utf8Decode, type Env } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import type { DecideOptions, ShardSnapshot, Outcome, Shard, Timestamp } from '@themisdb/storage';
import type { Leadership } from '../leadership/leadership.ts';
import type { ShardCalls } from '../nodes/shard-calls.ts';
import { mayHaveTakenEffect, unknownOutcome } from '../requests/outcome.ts';
import {
  decodeOpened,
  decodeOutcome,
  decodeTimestamp,
  encodeShardRequest,
  type ShardRequest,
} from './shard-codec.ts';
import { RemoteState } from './remote-state.ts';

export interface ShardClientOptions {
  readonly clock: Env['clock'];
  readonly nodes: ShardCalls;
  readonly leadership: Leadership;
  /** The shard as this node leads it, when it does. */
  readonly local: Shard;
  /** How long to look for a leader. */
  readonly leaderWaitMs: number;
}

const retryMs = 20;
const callMsMin = 100;

/**
 * A shard wherever its leader is. What was certainly not done is tried again, at the next leader if need be, until
 * `leaderWaitMs` are over: then NO_LEADER, which names the shard.
 */
export class ShardClient implements Shard {
  readonly #options: ShardClientOptions;
  readonly #never = new AbortController().signal;
  #outage: Error | undefined;

  constructor(options: ShardClientOptions) {
    this.#options = options;
  }

  get id(): number {
    return this.#options.local.id;
  }

  get outage(): Error | undefined {
    return this.#options.leadership.leader === undefined ? this.#outage : undefined;
  }

  latest(): Promise<Timestamp> {
    return this.#ask({ type: 'latest' }, (shard) => shard.latest(), decodeTimestamp);
  }

  open(readTimestamp: Timestamp): Promise<ShardSnapshot> {
    const { nodes } = this.#options;
    return this.#ask<ShardSnapshot>(
      { type: 'open', readTimestamp },
      (shard) => shard.open(readTimestamp),
      (body, node) => new RemoteState(nodes, { node, shard: this.id }, decodeOpened(body)),
    );
  }

  openNow(readTimestamp: Timestamp = 0n): Promise<ShardSnapshot | undefined> {
    const { nodes } = this.#options;
    return this.#ask<ShardSnapshot | undefined>(
      { type: 'open-now', readTimestamp },
      (shard) => shard.openNow(readTimestamp === 0n ? undefined : readTimestamp),
      (body, node) =>
        body.length === 0
          ? undefined
          : new RemoteState(nodes, { node, shard: this.id }, decodeOpened(body)),
    );
  }

  changed(after: Timestamp): Promise<Timestamp> {
    const request = { type: 'changed', readTimestamp: after } as const;
    return this.#ask(request, (shard) => shard.changed(after), decodeTimestamp);
  }

  commit(writeSet: Uint8Array): Promise<Timestamp> {
    return this.#ask(
      { type: 'commit', writeSet },
      (shard) => shard.commit(writeSet),
      decodeTimestamp,
      once,
    );
  }

  expect(): Promise<string> {
    return this.#ask({ type: 'expect' }, (shard) => shard.expect(), utf8Decode);
  }

  prepare(id: string, primaryShard: number, writeSet: Uint8Array): Promise<Timestamp> {
    const request = { type: 'prepare', id, primaryShard, writeSet } as const;
    return this.#ask(
      request,
      (shard) => shard.prepare(id, primaryShard, writeSet),
      decodeTimestamp,
      once,
    );
  }

  decide(id: string, writeSet: Uint8Array, decision: DecideOptions): Promise<Timestamp> {
    const request = { type: 'decide', id, writeSet, decision } as const;
    return this.#ask(
      request,
      (shard) => shard.decide(id, writeSet, decision),
      decodeTimestamp,
      once,
    );
  }

  commitPrepared(id: string, version: Timestamp): Promise<boolean> {
    const request = { type: 'commitPrepared', id, version } as const;
    return this.#ask(
      request,
      (shard) => shard.commitPrepared(id, version),
      (body) => body[0] === 1,
    );
  }

  abort(id: string): Promise<void> {
    return this.#ask({ type: 'abort', id }, (shard) => shard.abort(id), nothing);
  }

  outcome(id: string): Promise<Outcome> {
    return this.#ask({ type: 'outcome', id }, (shard) => shard.outcome(id), decodeOutcome);
  }

  forget(ids: readonly string[]): Promise<void> {
    return this.#ask({ type: 'forget', ids }, (shard) => shard.forget(ids), nothing);
  }

  /** `repeats`: whether it may be sent again when nobody knows whether it was done. */
  async #ask<Result>(
    request: ShardRequest,
    here: (shard: Shard) => Promise<Result>,
    read: (body: Uint8Array, node: number) => Result,
    repeats: Repeats = often,
  ): Promise<Result> {
    const { clock, leadership, local, leaderWaitMs } = this.#options;
    const endMs = clock.monotonicMs() + leaderWaitMs;
    for (;;) {
      const restMs = endMs - clock.monotonicMs();
      const leader = await leadership.awaitLeader(restMs, () => this.#never);
      if (leader === undefined) throw (this.#outage = this.#noLeader());
      this.#outage = undefined;
      try {
        if (leader === leadership.replica.nodeId) return await here(local);
        // A leader that was removed while it is asked may not answer.
        const callMs = repeats === once ? restMs : Math.max(restMs / 2, callMsMin);
        return read(await this.#call(leader, request, callMs), leader);
      } catch (error) {
        const isNotDone = hasCode(error, 'NOT_LEADER', 'NO_LEADER');
        if (!isNotDone && mayHaveTakenEffect(error) && repeats === once)
          throw unknownOutcome(error);
        const isPassing = isNotDone || hasCode(error, 'CONNECTION_FAILED', 'REQUEST_TIMEOUT');
        if (!isPassing) throw error;
        if (clock.monotonicMs() >= endMs) throw this.#noLeader(error as Error);
        leadership.setLeaderHint(undefined);
        await leadership.awaitChange(retryMs, this.#never);
      }
    }
  }

  #call(node: number, request: ShardRequest, deadlineMs: number): Promise<Uint8Array> {
    const { nodes } = this.#options;
    return nodes.callShard(node, this.id, encodeShardRequest(request), { deadlineMs });
  }

  #noLeader(cause?: Error): Error {
    return themisError('NO_LEADER', {
      message: `no leader of shard ${this.id} could be reached within ${this.#options.leaderWaitMs} ms${cause === undefined ? '' : `: ${cause.message}`}; most of its nodes have to be running and connected, see themisdb topology`,
      details: { shard: this.id },
      ...(cause === undefined ? {} : { cause }),
    });
  }
}

type Repeats = 'once' | 'often';
const once = 'once';
const often = 'often';

function nothing(): void {}
