import type { Value } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import type { IndexInfo } from '@themisdb/catalog';
import type { IndexKind } from '../contract/index-kind.ts';
import type { FilterTest } from '../contract/search-index.ts';
import { persistentIndex } from './persistent-index.ts';

/**
 * The index kinds that the store was opened with. `persistent` is always included, because edges need
 * it.
 */
export class IndexKinds {
  readonly #byType: ReadonlyMap<string, IndexKind>;

  constructor(kinds: readonly IndexKind[] = []) {
    this.#byType = new Map([persistentIndex, ...kinds].map((kind) => [kind.type, kind]));
  }

  /** Returns the kind for a new declaration. @throws INVALID_INDEX */
  declared(type: string): IndexKind {
    const kind = this.#byType.get(type);
    if (kind !== undefined) return kind;
    const known = [...this.#byType.keys()].map((each) => `"${each}"`).join(', ');
    throw themisError('INVALID_INDEX', {
      message: `index type ${JSON.stringify(type)} is not supported; supported: ${known}`,
    });
  }

  has({ type }: Pick<IndexInfo, 'type'>): boolean {
    return this.#byType.has(type);
  }

  /** Whether the kind validates documents before they are written. */
  checks({ type }: Pick<IndexInfo, 'type'>): boolean {
    return this.#byType.get(type)?.check !== undefined;
  }

  isSearched({ type }: Pick<IndexInfo, 'type'>): boolean {
    return this.#byType.get(type)?.segments !== undefined;
  }

  /** Returns the test for the condition of a `PlainFilter`, unless the store was opened without expressions. */
  compileFilter(condition: Value): FilterTest | undefined {
    return this.#byType.get(persistentIndex.type)!.compileFilter?.(condition);
  }

  /** Returns the kind of an existing index. @throws NOT_IMPLEMENTED if a newer version created it. */
  of({ name, type }: IndexInfo): IndexKind {
    const kind = this.#byType.get(type);
    if (kind !== undefined) return kind;
    throw themisError('NOT_IMPLEMENTED', {
      message: `index "${name}" has type ${JSON.stringify(type)}, which this version does not know; open the database with a newer version, or drop the index`,
      details: { index: name, type },
    });
  }
}
