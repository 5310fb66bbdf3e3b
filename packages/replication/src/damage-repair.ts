import {
  ByteReader,
  ByteWriter,
  Cancellation,
  compareBytes,
  equalBytes,
  hasCode,
  isThemisError,
  toHex,
  viewOf,
  type Env,
} from '@themisdb/base';
import type { DamagedRange, DamageListener, KvDamage } from '@themisdb/kv';
import { themisError } from '@themisdb/protocol';
import type { RangeCopy, RangeRepair } from '@themisdb/storage';
import type { DamageReport, RaftTransport, Replica, SnapshotRequest } from './contract/contract.ts';

type RepairedReplica = Replica & {
  readonly repair: RangeRepair;
  readonly isSnapshotBlocked: boolean;
};

interface DamageRepairDeps {
  readonly env: Env;
  readonly transport: RaftTransport;
  readonly damage: KvDamage | undefined;
  readonly replicas: ReadonlyMap<number, RepairedReplica>;
}

const pollMs = 10;
const retryMs = 1000;
/** A read waits this long for a repair, and a repair for a replica to catch up. */
const waitMsMax = 2000;
const fetchMsMax = 10_000;

/**
 * Fetches the damaged ranges of this node's sorted runs from other replicas, while the node keeps serving.
 *
 * 1. Ask a peer for the start of the range, as of this replica's commit index or later. The peer stops at its own
 *    damage, so the range is repaired as long as each key is readable somewhere.
 * 2. Wait until this replica has applied the peer's index.
 * 3. Store and verify the entries, and put them in the place of the damaged ones. This is the commit point;
 *    `kv/layers/damage.ts` explains why the writes in between do no harm. After a crash, the damage is found again.
 *
 * A read that meets the damage waits for these steps, and then fails with a conflict, because its snapshot still has
 * the damaged file. It is repeated as after a change of leader. A long repair hands the leadership to the peer.
 *
 * A range is lost while every peer answers that it has no intact and current copy. The store then deletes it once its data has
 * expired or has been dropped.
 */
export class DamageRepair implements DamageListener {
  /** The number of ranges that were replaced since the start. */
  repairs = 0;
  readonly #deps: DamageRepairDeps;
  readonly #closing = new Cancellation();
  /** The starts of the ranges that were damaged on all replicas at the last attempt. */
  #lost: ReadonlySet<string> = new Set();
  #logged: ReadonlySet<string> = new Set();
  #isRunning = false;
  /** In step 3, a range is no longer listed, but new transactions do not see the repair yet. */
  #isWriting = false;

  constructor(deps: DamageRepairDeps) {
    this.#deps = deps;
    deps.damage?.listen(this);
  }

  reports(): DamageReport[] {
    return this.#ranges().map((range) => ({
      ...this.#replicaOf(range.region)!.repair.describe(range.region),
      shard: shardOf(range.region),
      path: range.path,
      isLost: this.isLost(range),
    }));
  }

  onFound(): void {
    if (this.#isRunning) return;
    this.#isRunning = true;
    this.#run().catch((error: unknown) => {
      if (!this.#closing.aborted) throw error;
    });
  }

  isLost({ gte }: DamagedRange): boolean {
    return this.#replicaOf(gte)?.isAlone === true || this.#lost.has(toHex(gte));
  }

  async errorFor(region: Uint8Array, cause: Error): Promise<Error> {
    const replica = this.#replicaOf(region);
    if (replica === undefined) return cause;
    this.onFound();
    const remaining = (): DamagedRange[] =>
      this.#ranges().filter((range) => equalBytes(range.region, region));
    await this.#until(() => !this.#isWriting && remaining().every((range) => this.isLost(range)));
    const problem = `${replica.repair.describe(region).name} cannot be read on node ${replica.nodeId} (${cause.message})`;
    return replica.isAlone || remaining().some((range) => this.isLost(range))
      ? themisError('DATA_CORRUPT', {
          message: `${problem}, and there is no intact copy; run themisdb doctor for the way to restore it`,
        })
      : themisError('WRITE_CONFLICT', {
          message: `${problem}; the damaged part is fetched from another replica, so run the transaction again`,
        });
  }

  /** Performs step 1 for a peer. @throws DATA_CORRUPT, SNAPSHOT_GONE */
  async *serve(
    replica: RepairedReplica,
    range: NonNullable<SnapshotRequest['range']>,
  ): AsyncIterable<Uint8Array> {
    const { shard, appliedIndex } = replica.status();
    if (shardOf(range.gte) !== shard || shardOf(range.lt) !== shard)
      throw themisError('PROTOCOL_ERROR', { message: `the range is not part of shard ${shard}` });
    // Waiting would be pointless, because the snapshot in turn waits for a repair.
    if (replica.isSnapshotBlocked && appliedIndex < range.index) throw noCurrentCopy(shard);
    if (!(await this.#reaches(replica, range.index)) || !(await replica.repair.isReplicated()))
      throw themisError('SNAPSHOT_GONE', { message: `this replica of shard ${shard} is behind` });
    const { index, lt, file } = await replica.repair.read(range);
    const out = new ByteWriter();
    out.varint(index);
    out.sized(lt);
    out.optional(file);
    yield out.subarray();
  }

  close(): void {
    this.#closing.abort(themisError('SHUTTING_DOWN', { message: 'the replicas are closed' }));
  }

  #replicaOf(key: Uint8Array): RepairedReplica | undefined {
    return this.#deps.replicas.get(shardOf(key));
  }

  #ranges(): DamagedRange[] {
    return (this.#deps.damage?.ranges() ?? []).filter(({ region }) => this.#replicaOf(region));
  }

  async #run(): Promise<void> {
    const { clock, timers } = this.#deps.env;
    let sinceMs = clock.monotonicMs();
    for (let ranges; (ranges = this.#ranges()).length > 0;) {
      this.#logNew();
      const { repairs } = this;
      const lost = new Set<string>();
      for (const range of ranges)
        if ((await this.#repair(range, sinceMs)) === 'lost') lost.add(toHex(range.gte));
      this.#lost = lost;
      if (this.repairs > repairs) continue;
      await this.#giveUp();
      await timers.sleep(retryMs, this.#closing.signal);
      sinceMs = clock.monotonicMs();
    }
    this.#lost = new Set();
    this.#isRunning = false;
  }

  async #giveUp(): Promise<void> {
    for (const range of this.#ranges().filter((each) => this.isLost(each)))
      try {
        await this.#replicaOf(range.region)?.repair.giveUp(range);
      } catch (error) {
        // The next round tries again.
        if (!isThemisError(error)) throw error;
      }
  }

  #logNew(): void {
    const reports = new Map(this.reports().map((report) => [report.path, report]));
    for (const { path, shard, namespace, name } of reports.values())
      if (!this.#logged.has(path))
        this.#deps.env.log.write('error', 'a sorted run is damaged', {
          path,
          shard,
          namespace,
          data: name,
        });
    this.#logged = new Set(reports.keys());
  }

  async #repair(range: DamagedRange, sinceMs: number): Promise<'repaired' | 'postponed' | 'lost'> {
    const { log, clock } = this.#deps.env;
    const replica = this.#replicaOf(range.region);
    if (replica === undefined) return 'postponed';
    const { shard, members, commitIndex: index } = replica.status();
    const { gte, lt, path } = range;
    let isLost = true;
    for (const { nodeId: from } of members.filter(({ nodeId }) => nodeId !== replica.nodeId)) {
      try {
        if (!(await replica.repair.isReplicated())) return 'postponed';
        const copy = await this.#fetch(from, { shard, range: { gte, lt, index } });
        if (!(await this.#reaches(replica, copy.index))) return 'postponed';
        this.#isWriting = true;
        await replica.repair.write(range, copy).finally(() => (this.#isWriting = false));
        this.repairs++;
        log.write('info', 'a damaged range was fetched from a peer', { shard, path, from });
        if (compareBytes(copy.lt, lt) < 0 && clock.monotonicMs() - sinceMs > waitMsMax)
          await replica.offerLeadership(from).catch(() => false);
        return 'repaired';
      } catch (error) {
        if (!isThemisError(error) || this.#closing.aborted) throw error;
        isLost &&= hasCode(error, 'DATA_CORRUPT');
        log.write('debug', 'a damaged range could not be fetched', {
          shard,
          path,
          from,
          reason: error.message,
        });
      }
    }
    return isLost ? 'lost' : 'postponed';
  }

  async #fetch(from: number, request: SnapshotRequest): Promise<RangeCopy> {
    const { env, transport } = this.#deps;
    const silence = themisError('SNAPSHOT_GONE', { message: `node ${from} did not respond` });
    const cancellation = new Cancellation().follow(this.#closing.signal);
    const timer = env.timers.after(fetchMsMax, () => cancellation.abort(silence));
    try {
      for await (const chunk of transport.fetchSnapshot(from, request, cancellation.signal)) {
        const reader = new ByteReader(chunk);
        return {
          index: reader.varint(),
          lt: Uint8Array.from(reader.sized()),
          file: reader.optional(),
        };
      }
      throw silence;
    } finally {
      timer.cancel();
      cancellation.end();
    }
  }

  #reaches(replica: Replica, index: number): Promise<boolean> {
    return this.#until(() => replica.status().appliedIndex >= index);
  }

  /** Returns false after a timeout. */
  async #until(isMet: () => boolean): Promise<boolean> {
    for (let ms = 0; ms < waitMsMax && !isMet(); ms += pollMs)
      await this.#deps.env.timers.sleep(pollMs, this.#closing.signal);
    return isMet();
  }
}

/** The answer of a node that has to get the shard from the replicas that ask it for a repair. */
export function noCurrentCopy(shard: number): Error {
  return themisError('DATA_CORRUPT', {
    message: `this node has no current copy of shard ${shard}`,
  });
}

function shardOf(key: Uint8Array): number {
  return viewOf(key).getUint32(0);
}
