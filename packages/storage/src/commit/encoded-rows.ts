import { utf8Decode, type ValueObject } from '@themisdb/base';
import type { CollectionInfo } from '@themisdb/catalog';
import type { EncodedRows } from '../contract/transaction.ts';
import { decodeValue } from '../format/codec/decode.ts';
import { recordKeyBytes } from '../format/keys.ts';

/**
 * The number of fixed offsets per row in `RowBatch.fields`: the start and end of the body, and the start
 * and end of the key's text.
 */
export const rowFields = 4;

/** The record keys that rows have in a collection, one after the other. */
export interface RecordKeys {
  readonly collectionId: number;
  readonly keys: Uint8Array;
}

/** The output of a `RowEncoder`: encoded bodies in one buffer, with their offsets. */
export class RowBatch implements EncodedRows {
  readonly collection: CollectionInfo;
  readonly count: number;
  /** Bodies, as `BodyArena` writes them. */
  readonly bytes: Uint8Array;
  /**
   * For each row, `rowFields` fixed offsets, followed by one element for each attribute in `wanted`. That
   * element holds the offset of the attribute's value, or -1 if the row lacks the attribute.
   */
  readonly fields: Int32Array;
  /** 1 for each row whose key was generated, and so cannot collide. */
  readonly isMade: Uint8Array;
  /**
   * The top-level attributes that indexes need, each with its position among a row's attribute offsets in
   * `fields`.
   */
  readonly wanted: ReadonlyMap<string, number>;
  /** Set if the keys are already known. Computing them takes two hashes per row. */
  readonly recordKeys: RecordKeys | undefined;

  constructor(parts: {
    readonly collection: CollectionInfo;
    readonly count: number;
    readonly bytes: Uint8Array;
    readonly fields: Int32Array;
    readonly isMade: Uint8Array;
    readonly wanted: ReadonlyMap<string, number>;
    readonly recordKeys?: RecordKeys | undefined;
  }) {
    this.recordKeys = parts.recordKeys;
    this.collection = parts.collection;
    this.count = parts.count;
    this.bytes = parts.bytes;
    this.fields = parts.fields;
    this.isMade = parts.isMade;
    this.wanted = parts.wanted;
  }

  /** The number of elements that each row occupies in `fields`. */
  get stride(): number {
    return rowFields + this.wanted.size;
  }

  /** Start and end of a row's body, start and end of its key's text. */
  fieldsOf(i: number): readonly [number, number, number, number] {
    const at = i * this.stride;
    const { fields } = this;
    return [fields[at]!, fields[at + 1]!, fields[at + 2]!, fields[at + 3]!];
  }

  document(i: number): ValueObject {
    return decodeValue(this.bytes, this.fields[i * this.stride]!) as ValueObject;
  }

  /** @param known The record keys of all rows of this batch, which the copy then keeps. */
  select(positions: readonly number[], known?: RecordKeys): RowBatch {
    const { stride, collection, wanted } = this;
    const count = positions.length;
    let length = 0;
    for (const row of positions)
      length += this.fields[row * stride + 1]! - this.fields[row * stride]!;
    const bytes = new Uint8Array(length);
    const fields = new Int32Array(count * stride);
    const isMade = new Uint8Array(count);
    const keys = new Uint8Array(known === undefined ? 0 : count * recordKeyBytes);
    for (let i = 0, at = 0; i < count; i++) {
      const row = positions[i]!;
      const start = this.fields[row * stride]!;
      const end = this.fields[row * stride + 1]!;
      bytes.set(this.bytes.subarray(start, end), at);
      for (let j = 0; j < stride; j++) {
        const offset = this.fields[row * stride + j]!;
        fields[i * stride + j] = offset < 0 ? offset : offset - start + at;
      }
      isMade[i] = this.isMade[row]!;
      if (known !== undefined)
        for (let j = 0; j < recordKeyBytes; j++)
          keys[i * recordKeyBytes + j] = known.keys[row * recordKeyBytes + j]!;
      at += end - start;
    }
    const recordKeys = known && { collectionId: known.collectionId, keys };
    return new RowBatch({ collection, count, bytes, fields, isMade, wanted, recordKeys });
  }

  key(i: number): string {
    const at = i * this.stride;
    return utf8Decode(this.bytes.subarray(this.fields[at + 2]!, this.fields[at + 3]!));
  }
}
