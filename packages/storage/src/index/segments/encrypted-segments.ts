// A search index on encrypted attributes works on their plaintext, in memory. Everything that its kind writes to disk,
// such as words, positions, vectors and centroids, is encrypted block by block. The sections that storage adds hold only
// uuids and unencrypted attributes, as the records do.
import { hasCode, type Value, type ValueObject } from '@themisdb/base';
import { uuidFromBytes } from '@themisdb/protocol';
import { isEncryptedSearchIndex, type CollectionInfo, type IndexInfo } from '@themisdb/catalog';
import { keyErrors, type BlockCipher, type StoreCipher } from '../../contract/cipher.ts';
import type {
  IndexSearch,
  InMemoryIndex,
  SearchRequest,
  SegmentIndex,
  SegmentKind,
  SlotSet,
} from '../../contract/search-index.ts';
import type { StoredRecord } from '../../contract/transaction.ts';
import { DecryptedRecord } from '../../format/decrypted-record.ts';
import { ownerBytes, tokenBytes } from '../../format/keys.ts';

/** The segments of one index. */
export interface IndexSegments extends SegmentKind {
  /** Set if the blocks of the kind are encrypted. */
  readonly cipher?: BlockCipher;
}

/** @param definition Returns the newest definition of the collection, which has all of its keys. */
export function segmentsOf(
  kind: SegmentKind,
  index: IndexInfo,
  cipher: StoreCipher,
  definition: () => CollectionInfo,
): IndexSegments {
  if (!isEncryptedSearchIndex(definition(), index)) return kind;
  const decrypted: Decrypt = (record) => new DecryptedRecord(record, definition(), cipher);
  return {
    version: kind.version,
    create: (of) => new DecryptingMemorySegment(kind.create(of), decrypted),
    open: (of, blocks) => new DecryptingSegment(kind.open(of, blocks), decrypted),
    write(of, sources, out) {
      const inner = sources.map((source) => ({
        ...source,
        index: (source.index as DecryptingSegment).inner,
      }));
      return kind.write(of, inner, out);
    },
    cipher: {
      encrypt: (place, bytes) => cipher.encryptBlock(definition(), place, bytes),
      decrypt: (place, bytes) => cipher.decryptBlock(definition(), place, bytes),
    },
  };
}

type Decrypt = (record: StoredRecord) => StoredRecord;

/** It has no `estimate`, because a plan would show the frequency of a word to a caller who may not decrypt. */
class DecryptingSegment<Inner extends SegmentIndex = SegmentIndex> implements SegmentIndex {
  readonly inner: Inner;
  readonly measure?: NonNullable<SegmentIndex['measure']>;
  protected readonly decrypted: Decrypt;

  constructor(inner: Inner, decrypted: Decrypt) {
    this.inner = inner;
    this.decrypted = decrypted;
    if (inner.measure !== undefined) this.measure = inner.measure.bind(inner);
  }

  search(request: SearchRequest, visible: SlotSet): IndexSearch {
    const search = this.inner.search(request, visible);
    return {
      isApproximate: search.isApproximate === true,
      hasOrderedTies: search.hasOrderedTies === true,
      isUnordered: search.isUnordered === true,
      isScattered: search.isScattered === true,
      hits: (scoreMin) => search.hits(scoreMin),
      score: (record) => search.score(this.decrypted(record)),
    };
  }
}

class DecryptingMemorySegment extends DecryptingSegment<InMemoryIndex> implements InMemoryIndex {
  readonly waitingMax?: number;

  constructor(inner: InMemoryIndex, decrypted: Decrypt) {
    super(inner, decrypted);
    if (inner.waitingMax !== undefined) this.waitingMax = inner.waitingMax;
  }

  /** Unlike the `put` of a kind, it throws if the key is missing. */
  put(slot: number, record: StoredRecord): void {
    this.inner.put(slot, this.decrypted(record));
  }

  work(): boolean {
    return this.inner.work?.() ?? false;
  }

  get waiting(): number {
    return this.inner.waiting ?? 0;
  }

  measureOf(query: Value, record: StoredRecord): readonly number[] {
    return this.inner.measureOf!(query, this.decrypted(record));
  }

  get bytes(): number {
    return this.inner.bytes;
  }
}

/** `IndexKind.precompute` and `IndexKind.check` must receive the same object. */
const plaintexts = new WeakMap<ValueObject, ValueObject>();

/**
 * Returns a stored document in the form in which an index checks it. Returns undefined if that needs a key which this node
 * lacks. Only copies of documents that have passed the check are written without their key, by a restore or a standby.
 *
 * @param owner Ends with the ring token and the uuid, as a record key does.
 */
export function checkedForm(
  cipher: StoreCipher,
  collection: CollectionInfo,
  index: IndexInfo,
  document: Value | undefined,
  owner: Uint8Array,
): Value | undefined {
  if (document === undefined || !isEncryptedSearchIndex(collection, index)) return document;
  const stored = document as ValueObject;
  try {
    if (!plaintexts.has(stored)) {
      const uuid = uuidFromBytes(owner.subarray(-ownerBytes), tokenBytes);
      plaintexts.set(stored, cipher.decrypt(collection, uuid, stored));
    }
  } catch (error) {
    if (!hasCode(error, ...keyErrors)) throw error;
  }
  return plaintexts.get(stored);
}
