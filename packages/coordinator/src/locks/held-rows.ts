import type { KeyText } from '@themisdb/storage/internal';

const rowsMax = 128;
const rowBytesMax = 8 * 1024;

/**
 * The latest rows that locking reads have returned. No other transaction can change them, so a write that follows
 * needs no call to their leader. Discard them whenever locks are released.
 */
export class HeldRows {
  readonly #envelopes = new Map<KeyText, Uint8Array>();

  get envelopes(): ReadonlyMap<KeyText, Uint8Array> {
    return this.#envelopes;
  }

  add(key: KeyText, envelope: Uint8Array): void {
    if (envelope.length > rowBytesMax) return;
    const envelopes = this.#envelopes.set(key, envelope);
    if (envelopes.size > rowsMax) envelopes.delete(envelopes.keys().next().value!);
  }
}
