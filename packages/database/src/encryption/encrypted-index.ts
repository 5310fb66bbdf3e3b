import { prefixCover, rangeCover, themisError, tokenNames } from '@themisdb/protocol';
import {
  encryptionOf,
  isEncryptedSearchIndex,
  parseAttributePath,
  tokensAt,
  type CollectionInfo,
  type IndexInfo,
  type IndexSpec,
} from '@themisdb/catalog';
import type { IndexRange } from '@themisdb/storage';
import type { DocumentCipher } from './document-cipher.ts';

/**
 * Rewrites an index definition so that, for each encrypted attribute, it indexes the attribute's search
 * token (a keyed hash of the value). A search index stays as it is, because the store encrypts its segments.
 * @throws INVALID_INDEX
 */
export function encryptedIndex(
  collection: Pick<CollectionInfo, 'encryption'>,
  spec: IndexSpec,
): IndexSpec {
  if (collection.encryption === undefined) return spec;
  const isEncrypted = (field: string): boolean => {
    const [attribute] = parseAttributePath(field).steps;
    return attribute !== undefined && encryptionOf(collection, attribute) !== undefined;
  };
  const stored = spec.storedValues?.find(isEncrypted);
  if (stored !== undefined) throw invalid(stored, 'an index cannot store its value');
  if (isEncryptedSearchIndex(collection, spec)) return spec;
  const fields = spec.fields.map((field, n) => {
    if (!isEncrypted(field)) return field;
    const searches = encryptionOf(collection, field);
    if (spec.type !== 'persistent')
      throw invalid(
        field,
        collection.encryption!.keys === 'client'
          ? 'only persistent indexes can include it, because the server lacks its key'
          : `a ${spec.type} index cannot include it`,
      );
    if (searches === undefined) throw invalid(field, 'it can be indexed only as a whole');
    const mayBeLossy = !spec.unique && !spec.sparse && n === spec.fields.length - 1;
    const lossy = searches.find((search) => search !== 'equality');
    if (mayBeLossy && lossy !== undefined) return `${field}.${tokenNames[lossy]}`;
    if (searches.includes('equality')) return `${field}.${tokenNames.equality}`;
    const why =
      lossy === undefined
        ? ''
        : `, and "${lossy}" serves only the last field of an index that is neither unique nor sparse`;
    throw invalid(field, `the collection was declared without "equality" for it${why}`);
  });
  return { ...spec, fields };
}

/**
 * Converts a range of plaintext values to the index ranges that hold their search tokens, for one
 * encryption key. Scanning these ranges may also return values outside the plaintext range.
 */
export function tokenRanges(
  cipher: DocumentCipher,
  collection: CollectionInfo,
  { paths }: IndexInfo,
  { range, key }: { readonly range: IndexRange; readonly key: number },
): readonly IndexRange[] {
  const equal = range.equal.map((value, n) => {
    const tokens = tokensAt(collection, paths[n]);
    return tokens === undefined ? value : cipher.token(collection, { ...tokens, key }, value);
  });
  const bounded = tokensAt(collection, paths[equal.length]);
  if (bounded === undefined || !(range.lower ?? range.upper)) return [{ ...range, equal }];
  const mac = cipher.mac(collection, { ...bounded, key });
  const lower = range.lower?.value ?? null;
  const prefixes =
    bounded.search === 'range'
      ? rangeCover(mac, lower, range.upper?.value)
      : prefixCover(mac, lower);
  if (prefixes === undefined) return [{ equal }];
  const ranges = prefixes.map((value) => ({
    equal,
    lower: { value, inclusive: true },
    // The tilde sorts after all base64url characters, so this bound includes every token with the prefix.
    upper: { value: `${value}~`, inclusive: false },
  }));
  return lower === null ? [{ equal: [...equal, null] }, ...ranges] : ranges;
}

function invalid(field: string, why: string): Error {
  return themisError('INVALID_INDEX', {
    message: `${JSON.stringify(field)} is encrypted: ${why}`,
    details: { field },
  });
}
