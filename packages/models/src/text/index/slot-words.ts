import { assert } from '@themisdb/base/shared-state';

/**
 * A forward index: for each slot (document number), the ids of the document's words in text order. It
 * supplies word positions and unstemmed words, which the posting lists do not store. The ids come from
 * `Vocabulary`. All arrays are reallocated as they fill up.
 */
export class SlotWords {
  /** The number of slots started so far. */
  slots = 0;
  /** The words of all slots, back to back. */
  words: Uint32Array = new Uint32Array(1024);
  /** The offset of each slot's first word. */
  starts: Uint32Array = new Uint32Array(1024);
  /** The number of words in each slot. */
  lengths: Uint32Array = new Uint32Array(1024);
  /**
   * For each word, its position minus the number of words before it in its slot. This is usually 0, so the array is
   * allocated only when it is needed, for example after a dropped stop word.
   */
  #shifts: Int32Array | undefined;
  #end = 0;

  /** Starts the next document. Its words must then be added in position order. */
  begin(slot: number): void {
    assert(slot === this.slots, 'slots rise by one');
    if (slot === this.starts.length) {
      this.starts = copied(this.starts, new Uint32Array(2 * slot));
      this.lengths = copied(this.lengths, new Uint32Array(2 * slot));
    }
    this.starts[this.slots++] = this.#end;
  }

  add(word: number, position: number): void {
    const at = this.#end++;
    if (at === this.words.length) {
      this.words = copied(this.words, new Uint32Array(at + (at >> 1)));
      this.#shifts &&= copied(this.#shifts, new Int32Array(this.words.length));
    }
    this.words[at] = word;
    const shift = position - this.lengths[this.slots - 1]!++;
    if (shift !== 0) (this.#shifts ??= new Int32Array(this.words.length))[at] = shift;
  }

  /** Returns the position of the word at an offset, which belongs to the slot that begins at `start`. */
  positionAt(at: number, start: number): number {
    return at - start + (this.#shifts === undefined ? 0 : this.#shifts[at]!);
  }

  /** Calls `visit` with each word of a slot. */
  read(slot: number, visit: (word: number, position: number) => void): void {
    const start = this.starts[slot]!;
    for (let at = start; at < start + this.lengths[slot]!; at++)
      visit(this.words[at]!, this.positionAt(at, start));
  }

  get bytes(): number {
    return this.words.byteLength + (this.#shifts?.byteLength ?? 0) + 2 * this.starts.byteLength;
  }
}

function copied<Of extends Uint32Array | Int32Array>(from: Of, to: Of): Of {
  to.set(from);
  return to;
}
