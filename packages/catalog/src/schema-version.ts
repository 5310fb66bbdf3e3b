import type { CollectionInfo } from './catalog.ts';

type Versions = Pick<CollectionInfo, 'schemaVersion' | 'publicVersion'>;

/** Returns the `schemaVersion` of the API, which a refused change leaves as it was. */
export function publicVersionOf({ schemaVersion, publicVersion }: Versions): number {
  return publicVersion ?? schemaVersion;
}

/** Returns the versions after a step that puts a change into effect. */
export function afterChange({ schemaVersion, publicVersion }: Versions): Versions {
  return { schemaVersion: schemaVersion + 1, publicVersion: publicVersion && publicVersion + 1 };
}

/** Returns the versions after a step that prepares or undoes a change, such as a lock or an unfinished index. */
export function afterInternalStep(before: Versions): Versions {
  return { schemaVersion: before.schemaVersion + 1, publicVersion: publicVersionOf(before) };
}
