import type { Value, ValueObject } from '@themisdb/base';
import type { Uuid } from '@themisdb/protocol';
import type { AttributePath } from '@themisdb/catalog';
import type { StoredRecord } from '../../contract/transaction.ts';

/** Stands for the record of a hit, and has only the attributes of `SearchRequest.projection`. */
export class ProjectedRecord implements StoredRecord {
  readonly uuid: Uuid;
  readonly values: readonly Value[];
  readonly byteLength: number = 0;
  readonly #paths: readonly (readonly string[])[];

  constructor(uuid: Uuid, paths: readonly (readonly string[])[], values: readonly Value[]) {
    this.uuid = uuid;
    this.#paths = paths;
    this.values = values;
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
