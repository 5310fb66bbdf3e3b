import type { Uuid } from '@themisdb/protocol';
import { keyText, type KeyText } from '../format/keys.ts';

/** The key of a record. The steps of a write share it, because it takes a hash to compute, and another to look up its text. */
export class RecordPlace {
  readonly collectionId: number;
  readonly uuid: Uuid;
  readonly key: Uint8Array;
  #text: KeyText | undefined;

  constructor(collectionId: number, uuid: Uuid, key: Uint8Array) {
    this.collectionId = collectionId;
    this.uuid = uuid;
    this.key = key;
  }

  get text(): KeyText {
    return (this.#text ??= keyText(this.key));
  }
}

/** The stored value of a record, if there is one. */
export interface FetchedRecord {
  readonly place: RecordPlace;
  readonly envelope: Uint8Array | undefined;
}
