import type { World } from '../world/world.ts';
import { Session } from './session.ts';

const chunkBytesMax = 4096;
/**
 * The largest log cache for which this workload runs. With a larger one, the log would never be
 * truncated past a snapshot in transit.
 */
const cacheKbMax = 32;

/**
 * Writes heavily while a snapshot is being sent, and checks that the new member still catches up. The writes
 * exceed the amount of log that a leader normally keeps for lagging peers. They stay within the larger amount
 * that it keeps for a peer that is receiving a snapshot.
 */
export class Flood {
  readonly #world: World;
  readonly #session: Session;
  #isRunning = false;
  #n = 0;

  constructor(world: World) {
    this.#world = world;
    this.#session = new Session(world, 'flood');
  }

  /** Starts to watch for snapshots. This continues after the faults have ended. */
  start(): void {
    this.#world.network.onStream = (isAlone) => {
      if (isAlone && !this.#isRunning) void this.#run();
    };
  }

  async #run(): Promise<void> {
    const { settings, marks } = this.#world;
    const { logCacheKb, flood } = settings;
    if (logCacheKb > cacheKbMax) return;
    this.#isRunning = true;
    const bytes = flood * logCacheKb * 1024;
    const each = Math.round(Math.min(chunkBytesMax, Math.max(256, bytes / 8)));
    const body = 'x'.repeat(each);
    let failures = 0;
    for (let written = 0; written < bytes && failures < 3;) {
      const fingerprint = `flood ${++this.#n}`;
      const result = await this.#session.write(async ({ store }) => {
        const t = store.begin();
        t.putIdempotencyRecord(fingerprint, { fingerprint, body });
        await t.commit();
        return { isLeadershipConfirmed: true };
      });
      if (result.type === 'ok') written += each;
      else failures++;
    }
    marks.hit('written while a state travelled');
    this.#isRunning = false;
  }
}
