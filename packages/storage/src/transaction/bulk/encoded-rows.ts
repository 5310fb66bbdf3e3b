import { utf8Decode, type ValueObject } from '@themisdb/base';
import type { CollectionInfo } from '../../contract/catalog.ts';
import type { EncodedRows } from '../../contract/transaction.ts';
import { decodeValue } from '../../format/codec/decode.ts';

/**
 * The number of fixed offsets per row in `RowBatch.fields`: the start and end of the body, and the start
 * and end of the key's text.
 */
export const rowFields = 4;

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

  constructor(parts: {
    readonly collection: CollectionInfo;
    readonly count: number;
    readonly bytes: Uint8Array;
    readonly fields: Int32Array;
    readonly isMade: Uint8Array;
    readonly wanted: ReadonlyMap<string, number>;
  }) {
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

  key(i: number): string {
    const at = i * this.stride;
    return utf8Decode(this.bytes.subarray(this.fields[at + 2]!, this.fields[at + 3]!));
  }
}
