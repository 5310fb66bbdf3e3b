// Format 1 identifies collections by name. Each of its parts has all points of a time series, or none.

import type { ValueObject } from '@themisdb/base';
import type { Uuid } from '@themisdb/protocol';
import type { BackedUpCollection, BackupHead } from './format.ts';

export interface Format1Change {
  readonly namespace: string;
  readonly collection: string;
  readonly version: string;
  /** `gap`: the collection's writes are missing, up to its next `truncate` or `drop`. */
  readonly operation: 'put' | 'remove' | 'truncate' | 'drop' | 'gap';
  readonly uuid?: Uuid | undefined;
  readonly document?: ValueObject;
}

/** Gives ids to the collections of one chain of backups. */
export class Format1Ids {
  readonly #ids = new Map<string, number>();

  /** @param name As `namespace/name`. */
  idOf(name: string): number {
    if (!this.#ids.has(name)) this.#ids.set(name, this.#ids.size + 1);
    return this.#ids.get(name)!;
  }

  upgrade(head: BackupHead): BackupHead {
    const withId = (each: BackedUpCollection): BackedUpCollection => ({
      ...each,
      id: this.idOf(`${each.namespace}/${each.spec.name}`),
    });
    const schemaChanges = (head.schemaChanges ?? []).map((change) => ({
      ...change,
      dropped: change.dropped.map((name) => this.idOf(String(name))),
      collections: (change.collections ?? []).map(withId),
    }));
    const collections = head.collections.map(withId);
    return {
      ...head,
      collections,
      schemaChanges,
      written: head.kind === 'full' ? [] : [...this.#ids.values()],
    };
  }
}
