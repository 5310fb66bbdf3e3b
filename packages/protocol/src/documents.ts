/** A document as it is read, with its system attributes. */
export type Entity<T = Record<string, unknown>> = T & {
  readonly _key: string;
  readonly _id: string;
  readonly _rev: string;
  readonly _urn: string;
};

/**
 * A document to write to a collection of `T`: a complete `T` with an optional `_key`, which is generated
 * if absent. An untyped collection accepts any object.
 */
export type DocumentInput<T extends object = Record<string, unknown>> =
  (Readonly<T> & { readonly _key?: string | undefined }) | AnyObject<T>;

/** A patch to merge into a document: any part of a `T`. */
export type PatchInput<T extends object = Record<string, unknown>> =
  Readonly<Partial<T>> | AnyObject<T>;

/**
 * Resolves to `object` if `T` declares no attributes. A `Record` type would not work, because TypeScript
 * does not let interfaces be assigned to it.
 */
type AnyObject<T extends object> = string extends keyof T ? object : never;
