import { LRUCache } from 'lru-cache';
import { isThemisError, makeObject, type Value, type ValueObject } from '@themisdb/base';
import { encryptionOf, type CollectionInfo, type Store } from '@themisdb/storage';
import { valueBytes } from '../../runtime/value-bytes.ts';
import type { Distribution } from './distribution.ts';

const sampleRows = 1000;
const sampleBytesMax = 2 * 1024 * 1024;
const readBytesMax = 16 * 1024 * 1024;
/** Larger values, such as long texts and embeddings, are left out. */
const valueBytesMax = 2048;
const cachedBytesMax = 24 * 1024 * 1024;
/** A sample is read again after this share of the rows has changed. */
const changedShareMax = 0.2;
const changedRowsMin = 50;
const writesMin = 2000;

/** The state of a collection when it was sampled. */
export interface SampleStamp {
  readonly collection: CollectionInfo;
  readonly count: number;
  readonly writes: number;
}

export interface Sample {
  readonly stamp: SampleStamp;
  readonly entities: readonly Value[];
  /** The attributes that are missing from the entities, because they are encrypted or large. */
  readonly omitted: ReadonlySet<string>;
  readonly bytes: number;
  /** The statistics that plans have needed so far, by expression. */
  readonly distributions: LRUCache<string, Distribution>;
  /** See `Estimator.keyShares`. */
  readonly keyShares: Map<string, ReadonlyMap<Value, number>>;
}

/** Random samples of collections, from which the optimizer derives its statistics. They exist only in memory. */
export class Samples {
  readonly #store: Store;
  readonly #loading = new Map<CollectionInfo, Promise<Sample>>();
  readonly #cache = new LRUCache<number, Sample>({
    maxSize: cachedBytesMax,
    sizeCalculation: ({ bytes }) => Math.ceil(bytes) + 1000,
  });

  constructor(store: Store) {
    this.#store = store;
  }

  /** Returns undefined if the sample has to be loaded. */
  get(collection: CollectionInfo): Sample | undefined {
    const sample = this.#cache.get(collection.id);
    if (sample === undefined || !this.isCurrent(sample.stamp)) return undefined;
    const known = sample.stamp.collection;
    return known === collection || definitionOf(known) === definitionOf(collection)
      ? sample
      : undefined;
  }

  isCurrent({ collection, count, writes }: SampleStamp): boolean {
    const changedMax = count * changedShareMax;
    const growth = this.#store.approximateCount(collection) - count;
    return (
      Math.abs(growth) <= Math.max(changedMax, changedRowsMin) &&
      this.#store.approximateWrites(collection) - writes <= Math.max(changedMax, writesMin)
    );
  }

  /** Discards all samples. */
  clear(): void {
    this.#cache.clear();
  }

  /** Concurrent queries share one read. `pause` is called between its batches. */
  load(collection: CollectionInfo, pause: () => Promise<void> | undefined): Promise<Sample> {
    let loading = this.#loading.get(collection);
    if (loading === undefined) {
      loading = this.#read(collection, pause).finally(() => this.#loading.delete(collection));
      this.#loading.set(collection, loading);
    }
    return loading;
  }

  async #read(collection: CollectionInfo, pause: () => Promise<void> | undefined): Promise<Sample> {
    const store = this.#store;
    const stamp = {
      collection,
      count: store.approximateCount(collection),
      writes: store.approximateWrites(collection),
    };
    const omitted = new Set<string>();
    let entities: Value[] = [];
    let bytes = 0;
    try {
      // A sample that is cut short is not uniform, so one of large records starts again with fewer.
      for (let rows = sampleRows, isComplete = false; !isComplete && rows > 0; rows >>= 2) {
        let readBytes = 0;
        [entities, bytes, isComplete] = [[], 0, true];
        for await (const records of store.sample(collection, rows)) {
          for (const record of records) {
            isComplete &&=
              (readBytes += record.byteLength) <= readBytesMax && bytes <= sampleBytesMax;
            if (!isComplete || record.byteLength > sampleBytesMax / 8) continue;
            entities.push(reduced(record.document(), collection, omitted));
            bytes += valueBytes(entities.at(-1)!);
          }
          await pause();
          if (!isComplete) break;
        }
      }
    } catch (error) {
      // The query itself reports a collection that cannot be read.
      if (!isThemisError(error)) throw error;
    }
    const sample = {
      stamp,
      entities,
      omitted,
      bytes,
      distributions: new LRUCache<string, Distribution>({ max: 64 }),
      keyShares: new Map(),
    };
    this.#cache.set(collection.id, sample);
    return sample;
  }
}

function definitionOf({ columns, encryption, indexes }: CollectionInfo): string {
  const types = columns?.map(({ name, type, sql }) => [name, type, sql?.type]);
  return JSON.stringify([types, encryption?.fields, indexes.map(({ id }) => id)]);
}

function reduced(entity: ValueObject, collection: CollectionInfo, omitted: Set<string>): Value {
  const kept = makeObject();
  for (const [name, value] of Object.entries(entity)) {
    const isSecret = encryptionOf(collection, name) !== undefined;
    if (isSecret || valueBytes(value) > valueBytesMax) omitted.add(name);
    else kept[name] = value;
  }
  return kept;
}
