import { ByteReader, ByteWriter } from '@themisdb/base';
import type { AnalyzerInfo, GraphInfo, CollectionInfo } from '@themisdb/catalog';
import type { DefinitionChange } from '../contract/store.ts';
import type { Timestamp } from '../contract/transaction.ts';
import type { ChangeOperation, ChangeRecord } from '../format/change-codec.ts';
import { decodeAnalyzers, encodeAnalyzers } from './analyzers.ts';
import { decodeColocated, decodeEntry, encodeColocated, encodeEntry } from './catalog-codec.ts';
import type { CatalogEntry, CatalogView, NamedEntries } from './catalog.ts';
import { decodeGraphs, encodeGraphs } from './graphs.ts';
import type { ForgottenPage } from './forgotten.ts';

/** One change to the catalog, applied identically on every shard. */
export type SchemaStep =
  | {
      readonly type: 'collection';
      readonly entry: CatalogEntry;
      /** The data to delete: the whole collection, or only the indexes with these ids. */
      readonly clear?: 'collection' | readonly number[] | undefined;
      /**
       * The change to report in the change feed. For `rewrite` and `truncate`, the first collection in `related` replaces
       * this one.
       */
      readonly change?: ChangeOperation | undefined;
      /** Other collections whose version rises, because the step changes rules that apply to them. */
      readonly related?: readonly CatalogEntry[] | undefined;
    }
  | {
      readonly type: 'graphs';
      readonly graphs: readonly GraphInfo[];
      readonly related?: readonly CatalogEntry[] | undefined;
    }
  | {
      readonly type: 'analyzers';
      readonly analyzers: readonly AnalyzerInfo[];
      readonly related?: readonly CatalogEntry[] | undefined;
    }
  | {
      readonly type: 'colocated';
      readonly colocated: NamedEntries['colocated'];
      readonly related?: undefined;
    }
  /** Tells the target of a range move which collections its source has forgotten. */
  | {
      readonly type: 'forgotten';
      readonly pages: readonly ForgottenPage[];
      readonly related?: undefined;
    }
  /** The net schema changes of a transaction. `published` lists the hidden collections that become visible. */
  | {
      readonly type: 'transaction';
      readonly related: readonly CatalogEntry[];
      readonly clearings: readonly Clearing[];
      readonly published: readonly number[];
      /** The tables that were changed without staging, and so must still have no committed rows. */
      readonly empty: readonly number[];
    }
  /**
   * Drops a namespace. `related` lists its collections, and the `NamedEntries` fields hold what remains
   * after the drop.
   */
  | ({ readonly type: 'namespace'; readonly related: readonly CatalogEntry[] } & NamedEntries);

/** The data of one collection that a schema change deletes. */
export interface Clearing {
  readonly entry: CatalogEntry;
  readonly clear?: 'collection' | readonly number[] | undefined;
  readonly change?: ChangeOperation | undefined;
}

const kind = {
  collection: 1,
  graphs: 2,
  analyzers: 3,
  namespace: 4,
  colocated: 5,
  transaction: 6,
  forgotten: 7,
} as const;
const changes: readonly ChangeOperation[] = ['truncate', 'drop', 'rewrite', 'alter', 'rename'];
/**
 * Denotes the whole collection in an encoded list of index ids. No index has this id, because ids start
 * at 1.
 */
const wholeCollection = 0;

export function encodeStep(step: SchemaStep): Uint8Array {
  const out = new ByteWriter();
  out.u8(kind[step.type]);
  const { related = [] } = step;
  out.varint(related.length);
  for (const entry of related) {
    out.u32(entry.info.id);
    out.sized(encodeEntry(entry));
  }
  if ('graphs' in step) out.sized(encodeGraphs(step.graphs));
  if ('analyzers' in step) out.sized(encodeAnalyzers(step.analyzers));
  if ('colocated' in step) out.sized(encodeColocated(step.colocated));
  if (step.type === 'forgotten') {
    out.varint(step.pages.length);
    for (const { number, bits } of step.pages) {
      out.u32(number);
      out.sized(bits);
    }
  } else if (step.type === 'transaction') {
    for (const ids of [step.published, step.empty]) {
      out.varint(ids.length);
      for (const id of ids) out.u32(id);
    }
    out.varint(step.clearings.length);
    for (const clearing of step.clearings) {
      out.varint(related.findIndex(({ info }) => info.id === clearing.entry.info.id));
      writeClearing(out, clearing);
    }
  } else if (step.type === 'collection') {
    out.u32(step.entry.info.id);
    out.sized(encodeEntry(step.entry));
    writeClearing(out, step);
  }
  return out.slice();
}

function writeClearing(out: ByteWriter, { clear, change }: Clearing): void {
  const cleared = clear === 'collection' ? [wholeCollection] : (clear ?? []);
  out.varint(cleared.length);
  for (const id of cleared) out.u32(id);
  out.u8(change === undefined ? 0 : changes.indexOf(change) + 1);
}

function readClearing(from: ByteReader, entry: CatalogEntry): Clearing {
  const cleared = Array.from({ length: from.varint() }, () => from.u32());
  const clear = cleared[0] === wholeCollection ? 'collection' : cleared;
  return { entry, clear, change: changes[from.u8() - 1] };
}

/** A shard needs the step of a write set to validate it, to lock it and to apply it. */
const decoded = new WeakMap<Uint8Array, SchemaStep>();

export function decodeStep(bytes: Uint8Array): SchemaStep {
  if (!decoded.has(bytes)) decoded.set(bytes, readStep(new ByteReader(bytes)));
  return decoded.get(bytes)!;
}

function readStep(from: ByteReader): SchemaStep {
  const type = from.u8();
  const related = Array.from({ length: from.varint() }, () =>
    decodeEntry(from.u32(), from.sized()),
  );
  if (type === kind.graphs) return { type: 'graphs', graphs: decodeGraphs(from.sized()), related };
  if (type === kind.analyzers)
    return { type: 'analyzers', analyzers: decodeAnalyzers(from.sized()), related };
  if (type === kind.colocated)
    return { type: 'colocated', colocated: decodeColocated(from.sized()) };
  if (type === kind.forgotten) {
    const pages = Array.from({ length: from.varint() }, () => ({
      number: from.u32(),
      bits: from.sized(),
    }));
    return { type: 'forgotten', pages };
  }
  if (type === kind.namespace) {
    const graphs = decodeGraphs(from.sized());
    const analyzers = decodeAnalyzers(from.sized());
    return {
      type: 'namespace',
      graphs,
      analyzers,
      colocated: decodeColocated(from.sized()),
      related,
    };
  }
  if (type === kind.transaction) {
    const published = Array.from({ length: from.varint() }, () => from.u32());
    const empty = Array.from({ length: from.varint() }, () => from.u32());
    const clearings = Array.from({ length: from.varint() }, () =>
      readClearing(from, related[from.varint()]!),
    );
    return { type: 'transaction', related, published, empty, clearings };
  }
  return {
    type: 'collection',
    ...readClearing(from, decodeEntry(from.u32(), from.sized())),
    related,
  };
}

/** Returns all collection definitions that a step writes. */
export function entriesOfStep(step: SchemaStep): readonly CatalogEntry[] {
  const { related = [] } = step;
  return step.type === 'collection' ? [step.entry, ...related] : related;
}

/** Returns the collections from which a schema change may delete data. */
export function clearingsOf(step: SchemaStep): readonly Clearing[] {
  if (step.type === 'namespace')
    return step.related.map((entry) => ({ entry, clear: 'collection', change: 'drop' }));
  if (step.type === 'transaction') return step.clearings;
  return step.type === 'collection' ? [step] : [];
}

/** Returns the entries of an encoded step in the change log. */
export function changesOfStep(encoded: Uint8Array): ChangeRecord[] {
  const step = decodeStep(encoded);
  const erasures = clearingsOf(step).flatMap(({ entry, change }) => {
    if (change === undefined) return [];
    // The followers of the new name need an event too.
    const operations = change === 'rename' ? ([change, 'rewrite'] as const) : [change];
    return operations.map((operation) => ({ operation, collectionId: entry.info.id }));
  });
  const hasKeys = entriesOfStep(step).some((entry) => withoutKeys(entry) !== entry);
  const detail = hasKeys ? encodeStep(mapEntries(step, withoutKeys)) : encoded;
  return [...erasures, { operation: 'define', collectionId: 0, detail }];
}

export function mapEntries(
  step: SchemaStep,
  map: (entry: CatalogEntry) => CatalogEntry,
): SchemaStep {
  return {
    ...step,
    ...(step.related && { related: step.related.map(map) }),
    ...(step.type === 'collection' && { entry: map(step.entry) }),
  } as SchemaStep;
}

/** Neither the change log nor a dropped collection may keep a data key that has since been destroyed. */
export function withoutKeys(entry: CatalogEntry): CatalogEntry {
  const { encryption } = entry.info;
  if (encryption?.keyring === undefined) return entry;
  const keyring = { ...encryption.keyring, wrapped: '', state: 'destroyed' } as const;
  return { ...entry, info: { ...entry.info, encryption: { ...encryption, keyring } } };
}

/** Decodes the detail of a `define` entry of the change log. */
export function definitionsOf(detail: Uint8Array, timestamp: Timestamp): DefinitionChange {
  const step = decodeStep(detail);
  const entries = entriesOfStep(step);
  return {
    timestamp,
    dropped: entries.filter(({ isDropped }) => isDropped).map(({ info }) => info),
    collections: entries.filter(({ isDropped }) => !isDropped).map(({ info }) => info),
    ...('graphs' in step && { graphs: step.graphs }),
    ...('analyzers' in step && { analyzers: step.analyzers }),
    ...('colocated' in step && { colocated: [...step.colocated.keys()] }),
  };
}

/** The collections that were dropped and forgotten while a shard owned no data, and so heard of no schema change. */
export function missedDrops(
  catalog: CatalogView,
  pages: readonly ForgottenPage[],
): CollectionInfo[] {
  const forgotten = catalog.forgotten.with(pages);
  return catalog.all().filter(({ id }) => forgotten.has(id));
}

/** Returns the catalog after a step. */
export function catalogAfter(catalog: CatalogView, step: SchemaStep): CatalogView {
  if (step.type === 'forgotten')
    return catalog.without(
      missedDrops(catalog, step.pages).map(({ id }) => id),
      step.pages,
    );
  const next = catalog.with(entriesOfStep(step));
  if (step.type === 'collection' || step.type === 'transaction') return next;
  return next.withNamed({
    ...('graphs' in step && { graphs: step.graphs }),
    ...('analyzers' in step && { analyzers: step.analyzers }),
    ...('colocated' in step && { colocated: step.colocated }),
  });
}

/** Applies the steps that bring a shard up to date. The collections change at once, because they may have swapped names. */
export function catalogAfterAll(catalog: CatalogView, steps: readonly SchemaStep[]): CatalogView {
  if (steps.length === 0) return catalog;
  return steps
    .filter(({ type }) => type !== 'collection')
    .reduce(catalogAfter, catalog)
    .with(steps.filter(({ type }) => type === 'collection').flatMap(entriesOfStep));
}

/** Fills in the timestamps that a step gets from its commit. */
export function stepAt(step: SchemaStep, version: Timestamp): SchemaStep {
  if (step.type === 'namespace')
    return { ...step, related: step.related.map((entry) => ({ ...entry, historyStart: version })) };
  if (step.type === 'transaction') {
    const related = step.related.map((entry) =>
      step.published.includes(entry.info.id)
        ? { ...entry, historyStart: version, publishedAt: version }
        : { ...entry, ...((entry.isDropped || isNewClone(entry)) && { historyStart: version }) },
    );
    return { ...step, related };
  }
  if (step.type !== 'collection' || step.clear !== 'collection') return step;
  const related = step.related?.map((entry, n) =>
    (step.change === 'rewrite' || step.change === 'truncate') && n === 0
      ? { ...entry, historyStart: version, publishedAt: version }
      : entry,
  );
  return { ...step, entry: { ...step.entry, historyStart: version }, related };
}

function isNewClone({ info }: CatalogEntry): boolean {
  return info.originId !== undefined && info.schemaVersion === 1;
}
