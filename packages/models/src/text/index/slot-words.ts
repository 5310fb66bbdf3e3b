import { assert } from '@themisdb/base';

const pageBytes = 0x1_0000;
/**
 * A marker in the list of word ids. It is used where a word does not directly follow the previous one,
 * for example after a dropped stop word. No real word has this id.
 */
const jump = 0;

/**
 * A forward index: for each slot (document number), the ids of the document's words in text order. It
 * supplies word positions and unstemmed words, which the posting lists do not store. The ids come from
 * `Vocabulary`, and are stored as varints of 1 to 3 bytes.
 */
export class SlotWords {
  readonly #pages: Uint8Array[] = [];
  #end = 0;
  /** The offset of each slot's first word. Slots are stored back to back. */
  #starts = new Float64Array(1024);
  #lengths = new Uint32Array(1024);
  /** The number of slots started so far. */
  slots = 0;
  #position = -1;

  /** Starts the next document. Its words must then be added in position order. */
  begin(slot: number): void {
    assert(slot === this.slots, 'slots rise by one');
    if (slot === this.#starts.length) {
      const starts = new Float64Array(slot * 2);
      starts.set(this.#starts);
      this.#starts = starts;
      const lengths = new Uint32Array(slot * 2);
      lengths.set(this.#lengths);
      this.#lengths = lengths;
    }
    this.#starts[slot] = this.#end;
    this.slots++;
    this.#position = -1;
  }

  add(word: number, position: number): void {
    const step = position - this.#position;
    if (step !== 1) {
      this.#write(jump);
      this.#write(step);
    }
    this.#write(word);
    this.#position = position;
    this.#lengths[this.slots - 1]!++;
  }

  /** The number of words in each slot. The array is reallocated as slots are added. */
  get lengths(): Uint32Array {
    return this.#lengths;
  }

  /** Calls `visit` with each word of a slot. */
  read(slot: number, visit: (word: number, position: number) => void): void {
    let at = this.#starts[slot]!;
    let position = -1;
    const next = (): number => {
      let value = 0;
      for (let factor = 1; ; factor *= 128) {
        const byte = this.#pages[Math.floor(at / pageBytes)]![at % pageBytes]!;
        at++;
        value += (byte & 0x7f) * factor;
        if (byte < 0x80) return value;
      }
    };
    for (let left = this.#lengths[slot]!; left > 0; left--) {
      let word = next();
      if (word === jump) {
        position += next();
        word = next();
      } else position++;
      visit(word, position);
    }
  }

  get bytes(): number {
    return this.#pages.length * pageBytes + this.#starts.length * 12;
  }

  #write(value: number): void {
    for (let left = value; ; left >>>= 7) {
      const at = this.#end++ & (pageBytes - 1);
      if (at === 0) this.#pages.push(new Uint8Array(pageBytes));
      const page = this.#pages[this.#pages.length - 1]!;
      if (left < 0x80) {
        page[at] = left;
        return;
      }
      page[at] = (left & 0x7f) | 0x80;
    }
  }
}
