import type { TimerHandle, Timers } from '@themisdb/base';
import type { AuditEvent, AuditDetails } from './audit-log.ts';

/** The number of distinct events per interval. Additional ones are counted without their details. */
const kindsMax = 20;

/** Aggregates identical events over an interval, then writes one entry with a count for each. */
export class EventCounter {
  readonly #timers: Pick<Timers, 'after'>;
  readonly #everyMs: number;
  readonly #write: (event: AuditEvent, details: AuditDetails) => void;
  readonly #counted = new Map<
    string,
    { event: AuditEvent; details: AuditDetails; times: number }
  >();
  #timer: TimerHandle | undefined;

  constructor(
    timers: Pick<Timers, 'after'>,
    everyMs: number,
    write: (event: AuditEvent, details: AuditDetails) => void,
  ) {
    this.#timers = timers;
    this.#everyMs = everyMs;
    this.#write = write;
  }

  add(event: AuditEvent, given: AuditDetails): void {
    if (this.#counted.size === 0)
      this.#timer = this.#timers.after(this.#everyMs, () => this.flush());
    const own = JSON.stringify([event, given]);
    const hasRoom = this.#counted.has(own) || this.#counted.size < kindsMax;
    const [kind, details] = hasRoom ? [own, given] : [event, { others: true }];
    this.#counted.set(kind, { event, details, times: (this.#counted.get(kind)?.times ?? 0) + 1 });
  }

  flush(): void {
    this.#timer?.cancel();
    for (const { event, details, times } of this.#counted.values())
      this.#write(event, { ...details, times });
    this.#counted.clear();
  }
}
