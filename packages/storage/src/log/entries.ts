import { concatBytes } from '@themisdb/base';
import { assert } from '@themisdb/base/shared-state';

/**
 * The first byte of a log entry gives its form:
 *
 * - 5: a whole command. This byte is also the first byte of the command's own encoding.
 * - 2, 3, 4: the first, a middle or the last part of a command that is too large for one entry. The bytes
 *   of the part follow.
 *
 * A command's index is that of its last entry. An incomplete command was never acknowledged, so its
 * parts are discarded when any other entry follows.
 */
export const entryForm = { command: 5, firstPart: 2, middlePart: 3, lastPart: 4 } as const;

/** The default maximum number of command bytes in one log entry. Decoding does not depend on this value. */
export const partBytesDefault: number = 32 * 1024 * 1024;

/** How many entries a command of this length takes. */
export function entriesNeeded(payloadBytes: number, partBytesMax: number): number {
  return Math.max(1, Math.ceil(payloadBytes / partBytesMax));
}

export function entriesOf(payload: Uint8Array, partBytesMax: number): readonly Uint8Array[] {
  assert(payload[0] === entryForm.command, 'a command starts with its format');
  const count = entriesNeeded(payload.length, partBytesMax);
  if (count === 1) return [payload];
  return Array.from({ length: count }, (_, i) => {
    const form =
      i === 0 ? entryForm.firstPart : i === count - 1 ? entryForm.lastPart : entryForm.middlePart;
    const part = payload.subarray(i * partBytesMax, (i + 1) * partBytesMax);
    return concatBytes(Uint8Array.of(form), part);
  });
}

/**
 * Reassembles commands from their parts. Call `add` with every entry in order; it returns each command
 * once complete.
 */
export class PartCollector {
  #parts: Uint8Array[] = [];

  /** Whether a command has begun and not ended. */
  get isOpen(): boolean {
    return this.#parts.length > 0;
  }

  clear(): void {
    this.#parts = [];
  }

  add(data: Uint8Array | undefined): Uint8Array | undefined {
    const form = data?.[0];
    if (form === entryForm.firstPart) this.#parts = [data!.subarray(1)];
    else if (form === entryForm.middlePart || form === entryForm.lastPart) {
      if (this.#parts.length === 0) return undefined;
      this.#parts.push(data!.subarray(1));
      if (form === entryForm.lastPart) return this.#take();
    } else {
      this.#parts = [];
      return data;
    }
    return undefined;
  }

  #take(): Uint8Array {
    const payload = concatBytes(...this.#parts);
    assert(payload.length > 0, 'parts make a command');
    this.#parts = [];
    return payload;
  }
}
