import type { ValueObject } from '@themisdb/base';
import type { EncodedRows } from '../contract/transaction.ts';
import { decodeValue } from '../format/codec/decode.ts';

/** Where a row's body and the text of its key lie. */
export interface RowPlace {
  readonly start: number;
  readonly end: number;
  readonly keyStart: number;
  readonly keyEnd: number;
}

/** The output of a `RowEncoder`: encoded bodies in one buffer. */
export class RowBatch implements EncodedRows {
  /** Bodies, as `BodyArena` writes them. */
  readonly bytes: Uint8Array;
  readonly places: readonly RowPlace[];

  constructor(bytes: Uint8Array, places: readonly RowPlace[]) {
    this.bytes = bytes;
    this.places = places;
  }

  documents(): ValueObject[] {
    return this.places.map(({ start }) => decodeValue(this.bytes, start) as ValueObject);
  }
}
