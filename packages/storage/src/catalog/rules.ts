import type { Catalog, CollectionInfo } from '../contract/catalog.ts';
import type { CollectionRules, RulesFactory } from '../contract/store.ts';

/**
 * Caches rules per collection definition and catalog version. A transaction that began before a schema
 * change still uses the old definition, and its rules must not leak to newer transactions.
 */
export function cachedRules(
  factory: RulesFactory | undefined,
  views: { readonly current: { readonly catalog: Catalog } },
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
