const samplesMax = 2048;
const windowMs = 2000;

/** A ring buffer of recent request latencies. Recording one costs two array writes. */
export class RecentLatencies {
  readonly #endsMs = new Float64Array(samplesMax).fill(-Infinity);
  readonly #durationsMs = new Float64Array(samplesMax);
  readonly #sorted = new Float64Array(samplesMax);
  #next = 0;

  note(startMs: number, endMs: number): void {
    this.#endsMs[this.#next] = endMs;
    this.#durationsMs[this.#next] = endMs - startMs;
    this.#next = (this.#next + 1) % samplesMax;
  }

  /**
   * Returns the 99th percentile latency of the requests that ended in the last two seconds, or 0 if
   * there were none.
   */
  p99Ms(nowMs: number): number {
    let count = 0;
    for (let n = 0; n < samplesMax; n++)
      if (this.#endsMs[n]! > nowMs - windowMs) this.#sorted[count++] = this.#durationsMs[n]!;
    const recent = this.#sorted.subarray(0, count).sort();
    return Math.round(recent[Math.floor(recent.length * 0.99)] ?? 0);
  }
}
