import type { TimerHandle, Timers } from '@themisdb/base';
import type { AuditEvent, AuditFacts } from './audit-log.ts';

/** Further kinds are counted without their facts. */
const kindsMax = 20;

/** Counts equal events for a while, and then writes one entry for each kind. */
export class Tally {
  readonly #timers: Pick<Timers, 'after'>;
  readonly #everyMs: number;
  readonly #write: (event: AuditEvent, facts: AuditFacts) => void;
  readonly #counted = new Map<string, { event: AuditEvent; facts: AuditFacts; times: number }>();
  #timer: TimerHandle | undefined;

  constructor(
    timers: Pick<Timers, 'after'>,
    everyMs: number,
    write: (event: AuditEvent, facts: AuditFacts) => void,
  ) {
    this.#timers = timers;
    this.#everyMs = everyMs;
    this.#write = write;
  }

  add(event: AuditEvent, given: AuditFacts): void {
    if (this.#counted.size === 0)
      this.#timer = this.#timers.after(this.#everyMs, () => this.flush());
    const own = JSON.stringify([event, given]);
    const hasRoom = this.#counted.has(own) || this.#counted.size < kindsMax;
    const [kind, facts] = hasRoom ? [own, given] : [event, { others: true }];
    this.#counted.set(kind, { event, facts, times: (this.#counted.get(kind)?.times ?? 0) + 1 });
  }

  flush(): void {
    this.#timer?.cancel();
    for (const { event, facts, times } of this.#counted.values())
      this.#write(event, { ...facts, times });
    this.#counted.clear();
  }
}
