import type { CollectionInfo } from '../contract/catalog.ts';
import type { CollectionRules, RulesFactory } from '../contract/store.ts';
import type { Views } from '../transaction/views.ts';

/**
 * Rules are made once per definition of a collection and catalog version. A transaction from before a change
 * still asks with the old definition, whose rules must not reach the others.
 */
export function cachedRules(
  factory: RulesFactory | undefined,
  views: Views,
): (collection: CollectionInfo) => CollectionRules | undefined {
  if (factory === undefined) return () => undefined;
  let version = -1;
  let made = new WeakMap<CollectionInfo, CollectionRules | undefined>();
  return (collection) => {
    const { catalog } = views.current;
    if (catalog.version !== version) {
      version = catalog.version;
      made = new WeakMap();
    }
    if (!made.has(collection)) made.set(collection, factory(collection, catalog));
    return made.get(collection);
  };
}
