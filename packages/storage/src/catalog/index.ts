// The stored catalog and its changes, for `@themisdb/coordinator`. Of the other packages, only tests may import this entry point.
export { decodeAnalyzers } from './analyzers.ts';
export { decodeEntry, encodeEntry } from './catalog-codec.ts';
export type { CatalogEntry } from './catalog.ts';
export { decodeGraphs } from './graphs.ts';
export { builtUnder, indexedAs } from './index-info.ts';
export { IndexKinds } from './index-kinds.ts';
export { keyNamesOf } from './keys.ts';
export { beingChanged, onlineCopyOf } from './migrations.ts';
export { hasPlacedEntries } from './persistent-index.ts';
export { readsDifferently } from './row-layout.ts';
export { SchemaChanges } from './schema-changes.ts';
export {
  type Clearing,
  definitionsOf,
  encodeStep,
  entriesOfStep,
  type SchemaStep,
} from './schema-step.ts';
export { collectionOfKey, homeOfKey, ringTokenOfKey } from './key-placement.ts';
export { needlessGlobalIndex } from './definition.ts';
