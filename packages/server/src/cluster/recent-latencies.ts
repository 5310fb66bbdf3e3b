const samplesMax = 2048;
const windowMs = 2000;

/** The durations of the last requests of users. Noting one costs two writes to an array. */
export class RecentLatencies {
  readonly #endsMs = new Float64Array(samplesMax).fill(-Infinity);
  readonly #durationsMs = new Float64Array(samplesMax);
  #next = 0;

  note(startMs: number, endMs: number): void {
    this.#endsMs[this.#next] = endMs;
    this.#durationsMs[this.#next] = endMs - startMs;
    this.#next = (this.#next + 1) % samplesMax;
  }

  /** The 99th percentile of those that ended in the last two seconds; 0 if none did. */
  p99Ms(nowMs: number): number {
    const recent = this.#durationsMs.filter((_, n) => this.#endsMs[n]! > nowMs - windowMs).sort();
    return Math.round(recent[Math.floor(recent.length * 0.99)] ?? 0);
  }
}
