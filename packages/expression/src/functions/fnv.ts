import type { Checksum } from './checksum.ts';

/** The 64-bit FNV-1a hash (Fowler, Noll, Vo), computed in two 32-bit halves. Its prime is 2^40 + 0x1b3. */
export class Fnv64 implements Checksum {
  #high = 0xcbf2_9ce4;
  #low = 0x8422_2325;

  update(bytes: Uint8Array): void {
    let high = this.#high;
    let low = this.#low;
    for (const byte of bytes) {
      low = (low ^ byte) >>> 0;
      const product = low * 0x1b3;
      const carry = Math.floor(product / 0x1_0000_0000);
      high = (high * 0x1b3 + carry + ((low << 8) >>> 0)) % 0x1_0000_0000;
      low = product % 0x1_0000_0000;
    }
    this.#high = high;
    this.#low = low;
  }

  /** Returns the hash in big-endian byte order. */
  digest(): Uint8Array {
    const out = new Uint8Array(8);
    const view = new DataView(out.buffer);
    view.setUint32(0, this.#high);
    view.setUint32(4, this.#low);
    return out;
  }
}
