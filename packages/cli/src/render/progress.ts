import { escapeControls } from '@themisdb/base';

/**
 * A progress line on standard error. It is redrawn on a terminal and printed every few seconds
 * otherwise.
 */
export interface ProgressSink {
  readonly isTerminal: boolean;
  write(text: string): void;
  nowMs(): number;
}

/** Progress is not shown for work that finishes within this time. */
const quietMs = 500;
const redrawMs = 100;
const plainMs = 5_000;

export class Progress {
  readonly #sink: ProgressSink;
  readonly #what: string;
  readonly #startedMs: number;
  #lastMs = -Infinity;
  #count = 0;
  #fraction: number | undefined;
  /** Progress from earlier runs, which is excluded from the rate. */
  #before = { count: 0, fraction: 0 };

  constructor(sink: ProgressSink, what: string) {
    this.#sink = sink;
    this.#what = what;
    this.#startedMs = sink.nowMs();
  }

  /** Sets the starting point of resumed work. */
  start(count: number, fraction: number): void {
    this.#before = { count, fraction };
    this.#count = count;
  }

  /** Reports progress. `fraction` is in [0, 1] and is given only if the total is known. */
  update(count: number, fraction?: number): void {
    this.#count = count;
    this.#fraction = fraction;
    const nowMs = this.#sink.nowMs();
    if (nowMs - this.#startedMs < quietMs) return;
    if (nowMs - this.#lastMs < (this.#sink.isTerminal ? redrawMs : plainMs)) return;
    this.#lastMs = nowMs;
    this.#draw(this.#line(nowMs));
  }

  /** Prints the final progress line. */
  end(): void {
    if (this.#lastMs === -Infinity) return;
    const seconds = (this.#sink.nowMs() - this.#startedMs) / 1000;
    const count = this.#count - this.#before.count;
    this.#draw(
      `${count.toLocaleString('en')} ${this.#what} in ${seconds.toFixed(1)} s (${rate(count, seconds)})`,
    );
    if (this.#sink.isTerminal) this.#sink.write('\n');
  }

  #line(nowMs: number): string {
    const seconds = (nowMs - this.#startedMs) / 1000;
    const parts = [
      `${this.#count.toLocaleString('en')} ${this.#what}`,
      rate(this.#count - this.#before.count, seconds),
    ];
    if (this.#fraction !== undefined) {
      parts.unshift(`${(100 * this.#fraction).toFixed(0).padStart(3)} %`);
      const done = this.#fraction - this.#before.fraction;
      if (done > 0.02) parts.push(`${eta((seconds / done) * (1 - this.#fraction))} left`);
    }
    return parts.join(' · ');
  }

  #draw(text: string): void {
    const line = escapeControls(text);
    this.#sink.write(this.#sink.isTerminal ? `\r\u001b[2K${line}` : `${line}\n`);
  }
}

function rate(count: number, seconds: number): string {
  return `${Math.round(count / Math.max(seconds, 0.001)).toLocaleString('en')}/s`;
}

function eta(seconds: number): string {
  const left = Math.ceil(seconds);
  return left < 90 ? `${left} s` : `${Math.ceil(left / 60)} min`;
}
