import type { Prng, Value } from '@themisdb/base';
import type { ReadMode } from '@themisdb/replication';
import {
  checkLinearizability,
  registerModel,
  type RegisterInput,
  type RegisterOperation,
  type RegisterOutput,
  type Scalar,
} from '../check/index.ts';
import type { Data, Work } from '../world/service.ts';
import type { World } from '../world/world.ts';
import { collectionOf, put, readOf, reading } from './documents.ts';
import type { RequestOutcome, Session } from './session.ts';
import type { Workload } from './workload.ts';

const name = 'registers';

interface Written {
  readonly key: string;
  readonly timestamp: bigint;
  readonly atMs: number;
}

/** A read with weaker than strong consistency, and the oldest state that it may return. */
interface LooseRead {
  readonly mode: ReadMode;
  readonly key: string;
  readonly startMs: number;
  readonly value: Scalar;
  readonly version: bigint;
}

/**
 * Reads, writes and compare-and-sets registers. Writes and strong reads must be linearizable. Reads in
 * other modes, at any node, are checked against the guarantee of their mode.
 */
export class Registers implements Workload {
  readonly collections: readonly string[] = [name];
  readonly #world: World;
  readonly #keys: readonly string[];
  readonly #operations: RegisterOperation[] = [];
  readonly #written: Written[] = [];
  readonly #loose: LooseRead[] = [];
  readonly #values = new Set<Scalar>([null]);
  #next = 1;

  constructor(world: World) {
    this.#world = world;
    const count = world.prng('registers').between(1, 5);
    this.#keys = Array.from({ length: count }, (_, i) => `r${i}`);
  }

  get size(): number {
    return this.#operations.length;
  }

  async run(session: Session): Promise<void> {
    const { prng } = session;
    while (session.isRunning) {
      await session.think();
      const key = prng.pick(this.#keys);
      const dice = prng.float();
      if (dice < 0.35) await this.#write(session, key, { type: 'write', value: this.#next++ });
      else if (dice < 0.5) await this.#write(session, key, this.#cas(prng));
      else if (dice < 0.75) await this.#read(session, key);
      else await this.#looseRead(session, key);
    }
  }

  /**
   * Whenever two replicas both believe that they are the leader, this writes to the new leader and reads
   * from the old one. Ordinary clients would rarely hit such a short window.
   */
  async watchLeaders(session: Session): Promise<void> {
    while (session.isRunning) {
      await this.#world.sleep(20);
      const leaders = this.#world
        .running()
        .map(({ id, replica }) => ({ id, ...replica!.status() }))
        .filter(({ role }) => role === 'leader')
        .sort((a, b) => b.term - a.term);
      const [newer, older] = leaders;
      if (newer === undefined || older === undefined) continue;
      const key = session.prng.pick(this.#keys);
      const input = { type: 'write', value: this.#next++ } as const;
      const isWritten = await this.#write(session, key, input, newer.id);
      if (!isWritten) continue;
      this.#world.marks.hit('read at a deposed leader');
      if (session.prng.chance(0.5)) await this.#read(session, key, older.id);
      else {
        // The old leader has not seen the new value, and must not evaluate the compare-and-set against its
        // stale copy.
        const cas = { type: 'cas', expected: input.value, value: this.#next++ } as const;
        await this.#write(session, key, cas, older.id);
      }
    }
  }

  #cas(prng: Prng): RegisterInput {
    return {
      type: 'cas',
      expected: Math.max(1, this.#next - prng.between(1, 4)),
      value: this.#next++,
    };
  }

  async #write(
    session: Session,
    key: string,
    input: RegisterInput,
    nodeId?: number,
  ): Promise<boolean> {
    const call = session.nowMs;
    const value = input.type === 'read' ? null : input.value;
    this.#values.add(value);
    const work: Work<Attempted> = (data, env) =>
      attempt(data, key, input, (commit) => session.inTime(commit, env));
    const result =
      nodeId === undefined
        ? await session.write(work)
        : await session.call(nodeId, { place: { shard: undefined }, work, timeoutMs: 1000 });
    const isMismatch = result.type === 'ok' && result.value.output.type === 'read';
    const operation = { key, input: isMismatch ? ({ type: 'read' } as const) : input, call };
    this.#record(session, operation, result, ({ output }) => output);
    if (result.type !== 'ok' || result.value.timestamp === undefined) return false;
    this.#written.push({ key, timestamp: result.value.timestamp, atMs: session.nowMs });
    // A read right after the write must see it, even if the leader has just changed.
    if (nodeId === undefined && session.prng.chance(0.4)) await this.#read(session, key);
    return true;
  }

  async #read(session: Session, key: string, nodeId = session.anyNode()): Promise<void> {
    const call = session.nowMs;
    // Some reads behave like queries that scan, which take a snapshot of all shards.
    const isScan = this.size % 4 === 0;
    const work = (data: Data): ReturnType<typeof look> => look(data, key, isScan);
    const result = await session.read(nodeId, { type: 'strong' }, work);
    this.#record(session, { key, input: { type: 'read' }, call }, result, ({ value }) => {
      return { type: 'read', value };
    });
  }

  async #looseRead(session: Session, key: string): Promise<void> {
    const { prng } = session;
    const mode = this.#looseMode(prng);
    const startMs = session.nowMs;
    const result = await session.read(session.anyNode(), mode, (replica) => look(replica, key));
    if (result.type === 'ok') this.#loose.push({ mode, key, startMs, ...result.value });
  }

  #looseMode(prng: Prng): ReadMode {
    const last = this.#written.at(-1 - prng.below(3));
    const dice = prng.float();
    if (dice < 0.4 && last !== undefined) return { type: 'atLeast', timestamp: last.timestamp };
    if (dice < 0.8) return { type: 'bounded', maxLagMs: prng.pick([100, 500, 2000]) };
    return { type: 'eventual' };
  }

  #record<T>(
    session: Session,
    operation: { readonly key: string; readonly input: RegisterInput; readonly call: number },
    result: RequestOutcome<T>,
    outputOf: (value: T) => RegisterOutput,
  ): void {
    const process = session.id;
    const returned = result.type === 'unknown' ? Infinity : session.nowMs;
    const outcome =
      result.type === 'ok'
        ? { type: 'ok' as const, output: outputOf(result.value) }
        : { type: result.type };
    this.#operations.push({ process, ...operation, returned, outcome });
    this.#world.note(`${process} ${operation.input.type} ${operation.key} ${result.type}`);
  }

  async check(): Promise<void> {
    const { violations, marks } = this.#world;
    const verdict = checkLinearizability(registerModel, this.#operations, { stepsMax: 300_000 });
    if (verdict.type === 'violation') violations.report('linearizable registers', verdict.text);
    if (verdict.type === 'unknown') marks.hit('linearizability undecided');
    this.#markUnknown();
    for (const read of this.#loose) this.#checkLoose(read);
  }

  #markUnknown(): void {
    const seen = new Set<Scalar>();
    for (const { outcome } of this.#operations)
      if (outcome.type === 'ok' && outcome.output.type === 'read') seen.add(outcome.output.value);
    for (const { input, outcome } of this.#operations)
      if (outcome.type === 'unknown' && input.type !== 'read' && seen.has(input.value))
        this.#world.marks.hit('an unknown write had happened');
  }

  #checkLoose(read: LooseRead): void {
    const { violations, settings } = this.#world;
    violations.check(
      this.#values.has(read.value),
      'reads see what was written',
      () => `${read.key} was ${JSON.stringify(read.value)}`,
    );
    const { mode } = read;
    const ago = mode.type === 'bounded' ? mode.maxLagMs * (1 + settings.driftPercent / 50) : 0;
    const due = (write: Written): boolean => {
      if (write.key !== read.key) return false;
      if (mode.type === 'atLeast')
        return write.timestamp <= mode.timestamp && write.atMs <= read.startMs;
      return mode.type === 'bounded' && write.atMs < read.startMs - ago;
    };
    const missed = this.#written.find((write) => due(write) && write.timestamp > read.version);
    violations.check(
      missed === undefined,
      `${mode.type} reads`,
      () =>
        `read of ${read.key} at ${read.startMs} saw version ${read.version}, not ${missed!.timestamp} acknowledged at ${missed!.atMs}`,
    );
  }
}

interface Attempted {
  /**
   * A failed compare-and-set is recorded as a read of the value it found. The failure alone proves
   * little, since any write of unknown outcome could be the reason.
   */
  readonly output: RegisterOutput;
  readonly timestamp?: bigint;
  readonly isLeadershipConfirmed: boolean;
}

async function attempt(
  replica: Data,
  key: string,
  input: RegisterInput,
  inTime: (commit: Promise<bigint>) => Promise<bigint>,
): Promise<Attempted> {
  if (input.type === 'read') throw new TypeError('a read writes nothing');
  const t = replica.store.begin();
  try {
    const collection = collectionOf(t, name);
    const there = await readOf(t, collection, key);
    const now = (there?.document()['value'] ?? null) as Value;
    if (input.type === 'cas' && now !== input.expected) {
      await t.validate();
      return { output: { type: 'read', value: now as Scalar }, isLeadershipConfirmed: true };
    }
    await put(t, collection, key, { value: input.value }, there);
    const timestamp = await inTime(t.commit());
    return {
      output: input.type === 'cas' ? { type: 'cas', swapped: true } : { type: 'write' },
      timestamp,
      isLeadershipConfirmed: true,
    };
  } finally {
    t.rollback();
  }
}

function look(
  replica: Data,
  key: string,
  isScan = false,
): Promise<{ readonly value: Scalar; readonly version: bigint }> {
  return reading(replica, async (t) => {
    if (isScan) await t.pin();
    const record = await readOf(t, collectionOf(t, name), key);
    return {
      value: (record?.document()['value'] ?? null) as Scalar,
      version: record?.version ?? 0n,
    };
  });
}
