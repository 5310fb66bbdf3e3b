// A follower's leadership check takes one round trip, because the voters that it needs answer it directly:
//
// 1. The follower asks the leader for its commit index, and names its own term. Unless the two are a majority, it also names
//    some other voters as *witnesses*, and asks each of them at the same time whether its term is still no higher.
// 2. If the leader has that term, and forms a majority with the follower and the witnesses, it answers at once. Otherwise
//    the Raft core confirms the leadership with a round of heartbeats, as it does for the leader's own reads.
// 3. The follower waits for the leader and for all witnesses.
//
// A later leader would have had the vote of one of that majority, so none had been elected when the check began. The leader
// judges the majority, because a follower's membership can be outdated.
import { ByteReader, ByteWriter } from '@themisdb/base';
import { makeMessage, MessageType, type Message } from '@themisdb/raft';
import type { ReplicaContext } from './context.ts';

/** The context of a ReadIndex request. */
export interface RoundContext {
  readonly incarnation: number;
  readonly number: number;
  /** The term of the replica that has started the round. */
  readonly term: number;
  readonly witnesses: readonly number[];
}

/** Lets a voter that was once slow be tried again. */
const latencyDecay = 0.999;

export function encodeRound({ incarnation, number, term, witnesses }: RoundContext): Uint8Array {
  const out = new ByteWriter(32);
  for (const field of [incarnation, number, term, ...witnesses]) out.varint(field);
  return out.subarray();
}

export function decodeRound(context: Uint8Array): RoundContext {
  const from = new ByteReader(context);
  const [incarnation, number, term] = [from.varint(), from.varint(), from.varint()];
  const witnesses: number[] = [];
  while (!from.isAtEnd) witnesses.push(from.varint());
  return { incarnation, number, term, witnesses };
}

/** Returns the round to which a ReadIndex request or response belongs. */
export function roundOf({ type, entries }: Message): RoundContext | undefined {
  const isOfRound = type === MessageType.ReadIndex || type === MessageType.ReadIndexResp;
  const context = isOfRound ? entries[0]?.data : undefined;
  return context && decodeRound(context);
}

/** One replica's part in the checks of followers: as the follower, as the leader, or as a witness. */
export class Witnesses {
  readonly #context: ReplicaContext;
  readonly #send: (to: number, messages: readonly Message[]) => void;
  /** The time that each voter last needed to answer. */
  readonly #latenciesMs = new Map<number, number>();

  constructor(context: ReplicaContext, send: (to: number, messages: readonly Message[]) => void) {
    this.#context = context;
    this.#send = send;
  }

  /** Returns the quickest voters that this follower and its leader lack for a majority. */
  choose(): readonly number[] {
    const { state, group, log } = this.#context;
    const known = [log.state.replicaId, state.leader];
    if (state.leading !== undefined || state.leader === 0 || group.isQuorum(known)) return [];
    const latencies = this.#latenciesMs;
    for (const [id, ms] of latencies) latencies.set(id, ms * latencyDecay);
    const others = group.membership.confState.voters
      .filter((id) => !known.includes(id))
      .sort((a, b) => (latencies.get(a) ?? 0) - (latencies.get(b) ?? 0));
    const count = others.findIndex((_, i) => group.isQuorum([...known, ...others.slice(0, i + 1)]));
    return others.slice(0, count + 1);
  }

  ask(witnesses: readonly number[], context: Uint8Array): void {
    const fields = { from: this.#context.log.state.replicaId, entries: entriesOf(context) };
    for (const to of witnesses)
      this.#send(to, [makeMessage(MessageType.ReadIndex, { ...fields, to })]);
  }

  noteLatency(witness: number, ms: number): void {
    this.#latenciesMs.set(witness, ms);
  }

  /** Answers as a witness, unless this replica has moved on to a later term. */
  testify(request: Message, round: RoundContext): void {
    if (this.#context.state.term <= round.term) this.#answer(request, 0);
  }

  /** Answers as the leader if step 2 allows it, and returns whether it has. */
  tryAnswer(request: Message, { term, witnesses }: RoundContext): boolean {
    const { state, group, log } = this.#context;
    if (!state.isLeading || state.term !== term) return false;
    if (!group.isQuorum([log.state.replicaId, request.from, ...witnesses])) return false;
    this.#answer(request, state.commitIndex);
    return true;
  }

  #answer({ from: to, entries }: Message, index: number): void {
    const { state, log } = this.#context;
    const fields = { from: log.state.replicaId, to, term: state.term, index, entries };
    this.#send(to, [makeMessage(MessageType.ReadIndexResp, fields)]);
  }
}

function entriesOf(data: Uint8Array): Message['entries'] {
  return [{ term: 0, index: 0, type: undefined, data }];
}
