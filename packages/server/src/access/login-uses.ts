import type { TokenRecord } from './access-records.ts';

/** The id of a login, and when it was last used. */
export type LoginUse = readonly [id: string, usedMs: number];

/** When logins were last used on this node. Other nodes learn of it by `usedMs` of the stored login. */
export class LoginUses {
  readonly #idleMs: number;
  readonly #stored: (id: string) => TokenRecord | undefined;
  readonly #usedMs = new Map<string, number>();

  constructor(idleMs: number, stored: (id: string) => TokenRecord | undefined) {
    this.#idleMs = idleMs;
    this.#stored = stored;
  }

  /** When a token ends unless it is used before. */
  endOf({ id, kind, createdMs, usedMs = createdMs, expiresMs = Infinity }: TokenRecord): number {
    if (kind !== 'login') return expiresMs;
    return Math.min(expiresMs, Math.max(usedMs, this.#usedMs.get(id) ?? 0) + this.#idleMs);
  }

  note({ id, kind }: TokenRecord, nowMs: number): void {
    if (kind === 'login') this.#usedMs.set(id, nowMs);
  }

  /** The uses that are newer than the stored ones; none until one of them is so by a tenth of the idle time. */
  unstored(): readonly LoginUse[] {
    let isDue = false;
    for (const [id, ownMs] of this.#usedMs) {
      const { createdMs = Infinity, usedMs = createdMs } = this.#stored(id) ?? {};
      if (ownMs <= usedMs) this.#usedMs.delete(id);
      isDue ||= ownMs - usedMs >= this.#idleMs / 10;
    }
    return isDue ? [...this.#usedMs] : [];
  }
}
