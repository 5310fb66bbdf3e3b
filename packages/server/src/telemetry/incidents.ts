import { isThemisError, utf8Decode, utf8Encode, type Clock, type Env } from '@themisdb/base';

const minuteMs = 60_000;
const keptMinutes = 30;
const startsFile = 'starts';
const restartsMax = 3;

/** Counts the recent events on which alerts depend, so that `themisdb doctor` needs no Prometheus. */
export class Incidents {
  readonly #clock: Clock;
  /** The counts of each event, by minute. */
  readonly #counts = new Map<string, Map<number, number>>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  note(event: string, atMs: number = this.#clock.nowMs()): void {
    const minute = Math.floor(atMs / minuteMs);
    const counts = this.#counts.get(event) ?? new Map<number, number>();
    this.#counts.set(event, counts.set(minute, (counts.get(minute) ?? 0) + 1));
    if (counts.size > keptMinutes + 1) counts.delete(Math.min(...counts.keys()));
  }

  count(event: string, lastMinutes: number): number {
    const first = Math.floor(this.#clock.nowMs() / minuteMs) - lastMinutes;
    let total = 0;
    for (const [minute, count] of this.#counts.get(event) ?? [])
      if (minute >= first) total += count;
    return total;
  }

  /** Records this start in the data folder, and notes the latest restarts. A full disk does not prevent the start. */
  async noteStart({ disk, log }: Pick<Env, 'disk' | 'log'>): Promise<void> {
    try {
      const file = await disk.open(startsFile, { create: true });
      try {
        const earlier = utf8Decode(await file.read(0, 256)).match(/\d+/g) ?? [];
        const starts = [
          ...earlier.slice(-restartsMax).map(Number),
          Math.round(this.#clock.nowMs()),
        ];
        for (const atMs of starts.slice(1)) this.note('restart', atMs);
        await file.truncate(0);
        await file.write(0, utf8Encode(starts.join('\n')));
      } finally {
        await file.close();
      }
    } catch (error) {
      if (!isThemisError(error)) throw error;
      log.write('debug', 'the start could not be recorded', { reason: error.message });
    }
  }
}
