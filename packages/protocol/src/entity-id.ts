/** The parts of an `_id`, `collection/key`. */
export interface EntityId {
  readonly collection: string;
  /** The key, which is not validated and may be empty. */
  readonly key: string;
}

/**
 * Splits an `_id` at its first slash, since only keys may contain slashes. Returns undefined if `text`
 * has no collection.
 */
export function splitEntityId(text: string): EntityId | undefined {
  const slash = text.indexOf('/');
  if (slash <= 0) return undefined;
  return { collection: text.slice(0, slash), key: text.slice(slash + 1) };
}
