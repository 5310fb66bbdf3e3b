import type { TokenRecord } from './auth-records.ts';

/** The ID of a login and the time of its last use. */
export type LoginUse = readonly [id: string, usedMs: number];

/**
 * Tracks when each login was last used on this node. Other nodes see this once it is saved as the
 * login's `usedMs`.
 */
export class LoginActivity {
  readonly #idleMs: number;
  readonly #stored: (id: string) => TokenRecord | undefined;
  readonly #usedMs = new Map<string, number>();

  constructor(idleMs: number, stored: (id: string) => TokenRecord | undefined) {
    this.#idleMs = idleMs;
    this.#stored = stored;
  }

  /** Returns the time at which a token expires unless it is used again. */
  endOf({ id, kind, createdMs, usedMs = createdMs, expiresMs = Infinity }: TokenRecord): number {
    if (kind !== 'login') return expiresMs;
    return Math.min(expiresMs, Math.max(usedMs, this.#usedMs.get(id) ?? 0) + this.#idleMs);
  }

  note({ id, kind }: TokenRecord, nowMs: number): void {
    if (kind === 'login') this.#usedMs.set(id, nowMs);
  }

  /**
   * Returns the last-use times that have not been saved yet. To limit writes, it returns nothing until
   * the saved time of at least one login is out of date by a tenth of the idle timeout.
   */
  unsaved(): readonly LoginUse[] {
    let isDue = false;
    for (const [id, ownMs] of this.#usedMs) {
      const { createdMs = Infinity, usedMs = createdMs } = this.#stored(id) ?? {};
      if (ownMs <= usedMs) this.#usedMs.delete(id);
      isDue ||= ownMs - usedMs >= this.#idleMs / 10;
    }
    return isDue ? [...this.#usedMs] : [];
  }
}
