import { hasCode, type Env } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import type { ShardMap } from '@themisdb/sharding';
import {
  formatTimestamp,
  msOfTimestamp,
  timestampOfMs,
  type Shard,
  type ShardSnapshot,
  type Timestamp,
} from '@themisdb/storage';
import { isFarAhead, ReadView, type CatalogView, type ReadViews } from '@themisdb/storage/internal';
import { absentState } from './absent-state.ts';
import { DistributedSnapshot } from './engine.ts';
import type { MapOfStates } from './map-of-states.ts';

const attemptsMax = 10;

/** How far ahead of the clock a moment is sought, so that what others commit meanwhile comes after it. */
const aheadMs = 5;

export interface SnapshotProviderDeps {
  readonly env: Pick<Env, 'clock'>;
  readonly shards: ReadonlyMap<number, Shard>;
  readonly views: ReadViews;
  readonly maps: MapOfStates;
  /** The catalogue that goes with these states. */
  readonly catalogOf: (states: ReadonlyMap<number, ShardSnapshot>) => Promise<CatalogView>;
}

/** The shards that are asked for a moment, and the errors of those that are left out. */
interface Attendance {
  readonly shards: ReadonlyMap<number, Shard>;
  readonly outages: ReadonlyMap<number, Error>;
}

/**
 * Moments at which all shards are read. Each is above every commit that was acknowledged before somebody asked for
 * it. Whoever asks while one is being found gets the next, together with all others who do.
 *
 * A shard whose leader was waited for in vain is left out until it has one again, so only those fail who need it.
 */
export class SnapshotProvider {
  readonly #options: SnapshotProviderDeps;
  #inFlight: Promise<void> | undefined;
  #next: Promise<void> | undefined;
  #atLeast: Timestamp = 0n;
  #number = 0;
  /** Above all that was seen committed. */
  #seen: Timestamp = 0n;
  /** When the search for the current one began. */
  #sinceMs = Number.NEGATIVE_INFINITY;
  /** The shard map at the current moment. */
  map: ShardMap | undefined;

  constructor(options: SnapshotProviderDeps) {
    this.#options = options;
  }

  /**
   * Resolves when the current view is of a moment after this call, and not before `atLeast`. Undefined when the
   * current one will do: it was sought at `sinceMs` or later. SNAPSHOT_IN_FUTURE where `atLeast` is far ahead of the
   * clock, and of all that was committed.
   */
  refresh(atLeast: Timestamp = 0n, sinceMs: number = Infinity): Promise<void> | undefined {
    if (this.#sinceMs >= sinceMs && this.#options.views.current.timestamp >= atLeast) return;
    if (isFarAhead(atLeast, this.#options.env.clock) && atLeast > this.#seen)
      return this.#reachFarAhead(atLeast);
    if (atLeast > this.#atLeast) this.#atLeast = atLeast;
    if (this.#next !== undefined) return this.#next;
    const before = this.#inFlight ?? Promise.resolve();
    const next = before
      .catch(() => undefined)
      .then(() => {
        this.#next = undefined;
        return (this.#inFlight = this.#find());
      });
    this.#next = next;
    return next;
  }

  /** A commit with that timestamp was made here, or seen. */
  observe(timestamp: Timestamp): void {
    if (timestamp > this.#seen) this.#seen = timestamp;
  }

  /** A client may give any moment: it must not become that of everybody else. */
  async #reachFarAhead(readTimestamp: Timestamp): Promise<void> {
    await this.refresh();
    if (this.#options.views.current.timestamp >= readTimestamp) return;
    const aheadSeconds = Math.round(
      (msOfTimestamp(readTimestamp) - this.#options.env.clock.nowMs()) / 1000,
    );
    throw themisError('SNAPSHOT_IN_FUTURE', {
      message: `the moment ${formatTimestamp(readTimestamp)} has not happened yet, being ${aheadSeconds} s ahead of this node's clock: take one from an answer of this database, or correct the clock`,
    });
  }

  async #find(): Promise<void> {
    const sinceMs = this.#options.env.clock.monotonicMs();
    for (let attendance = this.#attendance(); ;) {
      try {
        if (!(await this.#findAhead(attendance))) await this.#findBehind(attendance);
        break;
      } catch (error) {
        const known = attendance.outages.size;
        attendance = this.#attendance();
        if (!hasCode(error, 'NO_LEADER') || attendance.outages.size <= known) throw error;
      }
    }
    this.#sinceMs = sinceMs;
  }

  get #lastMap(): ShardMap | undefined {
    return this.map ?? this.#options.maps.initial;
  }

  #attendance(): Attendance {
    const all = this.#options.shards;
    const outages = new Map<number, Error>();
    // Nothing can be read without a map, or without the catalogue in shard 1.
    if (this.#lastMap !== undefined && all.get(1)!.outage === undefined)
      for (const [id, { outage }] of all) if (outage !== undefined) outages.set(id, outage);
    const shards = outages.size === 0 ? all : new Map([...all].filter(([id]) => !outages.has(id)));
    return { shards, outages };
  }

  /**
   * Asks all shards for a moment that lies a little ahead, which takes one round. It fails where the clock of some
   * node is further ahead.
   */
  async #findAhead({ shards, outages }: Attendance): Promise<boolean> {
    const { env } = this.#options;
    const ahead = timestampOfMs(env.clock.nowMs() + aheadMs);
    const readTimestamp = [ahead, this.#atLeast, this.#seen + 1n].reduce((a, b) => (a > b ? a : b));
    const opened = await allOrNone(
      [...shards].map(
        async ([id, shard]) => [id, await unlessTooOld(shard.openNow(readTimestamp))] as const,
      ),
    );
    const states = new Map<number, ShardSnapshot>();
    for (const [id, state] of opened) if (state !== undefined) states.set(id, state);
    if (states.size < shards.size) {
      for (const state of states.values()) state.release();
      return false;
    }
    const catalog = await unlessTooOld(this.#catalogOf(states));
    if (catalog === undefined) return false;
    this.#publish(readTimestamp, states, catalog, outages);
    return true;
  }

  /** Asks for the newest commit of each shard first. */
  async #findBehind({ shards, outages }: Attendance): Promise<void> {
    for (let attempt = 1; ; attempt++) {
      const timestamps = await Promise.all([...shards.values()].map((shard) => shard.latest()));
      const readTimestamp = timestamps.reduce((a, b) => (a > b ? a : b), this.#atLeast);
      this.observe(readTimestamp);
      try {
        const states = await this.#open(shards, readTimestamp);
        this.#publish(readTimestamp, states, await this.#catalogOf(states), outages);
        return;
      } catch (error) {
        // A shard has gone on too far meanwhile, as after dropping a collection.
        if (!hasCode(error, 'SNAPSHOT_TOO_OLD') || attempt === attemptsMax) throw error;
      }
    }
  }

  async #open(
    shards: Attendance['shards'],
    readTimestamp: Timestamp,
  ): Promise<ReadonlyMap<number, ShardSnapshot>> {
    return new Map(
      await allOrNone(
        [...shards].map(async ([id, shard]) => [id, await shard.open(readTimestamp)] as const),
      ),
    );
  }

  async #catalogOf(states: ReadonlyMap<number, ShardSnapshot>): Promise<CatalogView> {
    try {
      return await this.#options.catalogOf(states);
    } catch (error) {
      for (const state of states.values()) state.release();
      throw error;
    }
  }

  /** Without all shards, the last map holds only if those that answered own just what it says. */
  #mapOf(states: ReadonlyMap<number, ShardSnapshot>, outages: Attendance['outages']): ShardMap {
    const { maps } = this.#options;
    const [outage] = outages.values();
    if (outage === undefined) return maps.of(states);
    const last = this.#lastMap!;
    if ([...states].every(([id, state]) => maps.agrees(last, id, state))) return last;
    throw outage;
  }

  #publish(
    timestamp: Timestamp,
    states: ReadonlyMap<number, ShardSnapshot>,
    catalog: CatalogView,
    outages: Attendance['outages'],
  ): void {
    const { views } = this.#options;
    try {
      this.map = this.#mapOf(states, outages);
    } catch (error) {
      for (const state of states.values()) state.release();
      throw error;
    }
    const absent = [...outages].map(([id, outage]) => [id, absentState(outage)] as const);
    const snapshot = new DistributedSnapshot(new Map([...states, ...absent]), this.map);
    const view = new ReadView(
      { snapshot: () => snapshot },
      { index: ++this.#number, timestamp, catalog },
    );
    // From now on the view sees to it that the states are released.
    view.snapshot();
    views.publish(view);
  }
}

/** Undefined where things have gone on too quickly. */
async function unlessTooOld<Result>(asked: Promise<Result>): Promise<Result | undefined> {
  try {
    return await asked;
  } catch (error) {
    if (hasCode(error, 'SNAPSHOT_TOO_OLD')) return undefined;
    throw error;
  }
}

type Opened<State> = readonly [shard: number, state: State];

/** Where one cannot be opened, the others are released. */
async function allOrNone<State extends ShardSnapshot | undefined>(
  opening: readonly Promise<Opened<State>>[],
): Promise<readonly Opened<State>[]> {
  const all = await Promise.allSettled(opening);
  const opened = all.filter((each) => each.status === 'fulfilled').map(({ value }) => value);
  const failed = all.find((each) => each.status === 'rejected');
  if (failed === undefined) return opened;
  for (const [, state] of opened) state?.release();
  throw failed.reason;
}
