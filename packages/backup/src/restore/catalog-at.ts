import type { BackedUpCatalog, BackedUpCollection, BackupHead } from '../format/format.ts';

/** Returns the definitions as of a version between the ends of two consecutive parts. */
export function catalogAt(
  upTo: string,
  earlier: BackedUpCatalog,
  later: BackupHead,
): BackedUpCatalog {
  const byName = new Map(earlier.collections.map((each) => [nameOf(each), each]));
  let catalog = earlier;
  for (const { version, dropped, collections = [], ...named } of later.schemaChanges ?? []) {
    if (version > upTo) break;
    for (const name of dropped) byName.delete(name);
    for (const each of collections) byName.set(nameOf(each), each);
    catalog = { ...catalog, ...named };
  }
  const { graphs, analyzers = [], colocated = [] } = catalog;
  const sources = [...later.collections, ...earlier.collections];
  return {
    graphs,
    analyzers,
    colocated,
    collections: [...byName.values()].map((each) => withKeys(each, sources)),
  };
}

/** Gives a collection the newest state of its keyring, which has all keys that were used until then. */
function withKeys(
  collection: BackedUpCollection,
  sources: readonly BackedUpCollection[],
): BackedUpCollection {
  const id = collection.spec.encryption?.keyring?.id;
  const source =
    id === undefined ? undefined : sources.find(({ spec }) => spec.encryption?.keyring?.id === id);
  return source === undefined
    ? collection
    : { ...collection, spec: { ...collection.spec, encryption: source.spec.encryption } };
}

function nameOf({ namespace, spec }: BackedUpCollection): string {
  return `${namespace}/${spec.name}`;
}
