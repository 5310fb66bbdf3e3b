import { ByteWriter, type Reads } from '@themisdb/base';
import type { KvOperation } from '@themisdb/kv';
import type { BlockCipher } from '../../contract/cipher.ts';
import type { SegmentOutput, SegmentSource, SlotSet } from '../../contract/search-index.ts';
import { keyText, ownerBytes } from '../../format/keys.ts';
import { isSectionOfKind, ownersPerPage, section } from './disk-segment.ts';
import { blockKey } from './local-keys.ts';
import type { OwnerPage, Segment } from './segment.ts';
import { withChecksum } from './stored-state.ts';

/** Blocks are written in batches of this size, which delay commits by about a millisecond. */
const batchBytes = 512 * 1024;

/** Writes the blocks of one segment. */
export class BlockWriter implements SegmentOutput {
  count = 0;
  bytes = 0;
  readonly memoryBytes: number;
  readonly #prefix: Uint8Array;
  readonly #cipher: BlockCipher | undefined;
  readonly #write: (operations: readonly KvOperation[]) => Promise<void>;
  #batch: KvOperation[] = [];
  #bytesWritten = 0;

  constructor(
    prefix: Uint8Array,
    memoryBytes: number,
    cipher: BlockCipher | undefined,
    write: (operations: readonly KvOperation[]) => Promise<void>,
  ) {
    this.#prefix = prefix;
    this.memoryBytes = memoryBytes;
    this.#cipher = cipher;
    this.#write = write;
  }

  *put(of: number, number: number, given: Uint8Array): Reads<void> {
    const key = blockKey(this.#prefix, of, number);
    const bytes = (isSectionOfKind(of) && this.#cipher?.encrypt(keyText(key), given)) || given;
    this.#batch.push({ type: 'put', key, value: withChecksum(key, bytes) });
    this.bytes += key.length + bytes.length + 4;
    if (this.bytes - this.#bytesWritten >= batchBytes) yield* this.flush();
  }

  *flush(): Reads<void> {
    const batch = this.#batch;
    this.#batch = [];
    this.#bytesWritten = this.bytes;
    if (batch.length > 0) yield this.#write(batch);
  }
}

interface OwnerCursor {
  readonly next: () => Reads<OwnerPage | undefined>;
  readonly visible: SlotSet;
  readonly newSlots: Int32Array;
  page: OwnerPage;
  at: number;
}

/**
 * Numbers the visible entities of several segments in scan order, and writes their owners. Returns undefined if an
 * entity occurs twice, which means that the index is damaged.
 */
export function* writeOwners(
  segments: readonly { readonly segment: Segment; readonly visible: SlotSet }[],
  out: BlockWriter,
): Reads<SegmentSource[] | undefined> {
  const sources: SegmentSource[] = [];
  let cursors: OwnerCursor[] = [];
  for (const { segment, visible } of segments) {
    const newSlots = new Int32Array(segment.count).fill(-1);
    sources.push({ index: segment.index, newSlots });
    const next = segment.ownerPages();
    const page = yield* next();
    if (page !== undefined) cursors.push({ next, visible, newSlots, page, at: 0 });
    yield;
  }
  const fences = new ByteWriter();
  const page = new Uint8Array(ownersPerPage * ownerBytes);
  let last = 0;
  for (let steps = 1; cursors.length > 0; steps++) {
    let least = cursors[0]!;
    for (let i = 1; i < cursors.length; i++) {
      const { page: its, at } = cursors[i]!;
      if (compareOwners(its.owners, at, least.page.owners, least.at) < 0) least = cursors[i]!;
    }
    const { owners, slots } = least.page;
    if (least.visible.has(slots[least.at]!)) {
      if (out.count > 0 && compareOwners(page, last, owners, least.at) >= 0) return undefined;
      last = out.count % ownersPerPage;
      for (let i = 0; i < ownerBytes; i++)
        page[last * ownerBytes + i] = owners[least.at * ownerBytes + i]!;
      if (last === 0) fences.raw(page.subarray(0, ownerBytes));
      least.newSlots[slots[least.at]!] = out.count++;
      if (last === ownersPerPage - 1)
        yield* out.put(section.owners, out.count / ownersPerPage - 1, page);
    }
    if (steps % 16_384 === 0) yield;
    if (++least.at < slots.length) continue;
    const following = yield* least.next();
    if (following === undefined) cursors = cursors.filter((each) => each !== least);
    else Object.assign(least, { page: following, at: 0 });
  }
  if (out.count === 0) return sources;
  const used = page.subarray(0, (last + 1) * ownerBytes);
  if (used.length < page.length)
    yield* out.put(section.owners, Math.floor(out.count / ownersPerPage), used);
  fences.raw(used.subarray(-ownerBytes));
  yield* out.put(section.fences, 0, fences.subarray());
  return sources;
}

function compareOwners(a: Uint8Array, aAt: number, b: Uint8Array, bAt: number): number {
  for (let i = 0; i < ownerBytes; i++) {
    const difference = a[aAt * ownerBytes + i]! - b[bAt * ownerBytes + i]!;
    if (difference !== 0) return difference;
  }
  return 0;
}
