import type { Value, ValueObject } from '@themisdb/base';
import { uuidFromBytes, type Uuid } from '@themisdb/protocol';
import type { AttributePath } from '@themisdb/catalog';
import type { StoredRecord } from '../../contract/transaction.ts';
import { tokenBytes } from '../../format/keys.ts';

/** Stands for the record of a hit, and has only the attributes of `SearchRequest.projection`. */
export class ProjectedRecord implements StoredRecord {
  readonly values: readonly Value[];
  readonly byteLength: number = 0;
  readonly #paths: readonly (readonly string[])[];
  #name: Uuid | Uint8Array;

  /** @param name The uuid, or the ring token and the uuid as bytes. Most hits are dropped before their uuid is needed. */
  constructor(
    name: Uuid | Uint8Array,
    paths: readonly (readonly string[])[],
    values: readonly Value[],
  ) {
    this.#name = name;
    this.#paths = paths;
    this.values = values;
  }

  get uuid(): Uuid {
    if (typeof this.#name !== 'string') this.#name = uuidFromBytes(this.#name, tokenBytes);
    return this.#name;
  }

  get version(): StoredRecord['version'] {
    throw new TypeError('a projection has no version');
  }

  document(): ValueObject {
    throw new TypeError('a projection has no document');
  }

  read({ steps }: AttributePath): Value {
    const at = this.#paths.findIndex(
      (path) => path.length === steps.length && path.every((step, i) => step === steps[i]),
    );
    if (at < 0) throw new TypeError('a projection has only the attributes that were requested');
    return this.values[at]!;
  }

  readPaths(
    reader: { readonly paths: readonly AttributePath[] },
    target: Value[],
    offset = 0,
  ): void {
    const { paths } = reader;
    for (let i = 0; i < paths.length; i++) target[offset + i] = this.read(paths[i]!);
  }
}
