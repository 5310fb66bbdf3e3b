// One round of a standby: the restore of an incremental part into the collections that are in use.
//
// If the definitions are unchanged, each local transaction applies one or more whole transactions of the primary. Otherwise
// one transaction does everything:
//
// 1. Drop the collections that are gone, redefine the changed ones, and stage the new ones as hidden.
// 2. Fill the new ones as a restore does, and apply the changes of the others.
// 3. Build the new indexes.
//
// Every transaction also writes the position, and its commit is the commit point. Graphs, analyzers and search indexes
// cannot be part of a transaction, so they follow afterwards.
//
// A revocation needs that one transaction too, because it sets the fence (`RevocationFence`). A round that meets one
// without it ends with `RevocationAhead`, and is repeated.
//
// A partial part (`backup-scope.ts`) opens a gap, in which the standby follows only the available shards. The next complete
// part closes it, with a new copy of the collections that may lack changes.
//
// Invariants:
// Y1. Readers see the primary's rows and tables as of one of its versions. In a gap, they get a warning instead.
// Y2. A transaction commits only if the position is the one from which it started, so nothing is applied twice.
import { createHash } from 'node:crypto';
import { mayRevoke, type AuthRecord } from '@themisdb/auth';
import { assert, hasCode, type ValueObject } from '@themisdb/base';
import { indexSpecOf, type OpenDatabase, specOf } from '@themisdb/database';
import { systemNamespace, type Uuid } from '@themisdb/protocol';
import {
  inSchemaTransaction,
  msOfTimestamp,
  tryTimestamp,
  type TableReader,
  type Transaction,
  type TransactionSchema,
} from '@themisdb/storage';
import { isDeepEqual, partialMarker, type IndexSpec } from '@themisdb/catalog';
import {
  damaged,
  type BackedUpChange,
  type BackedUpCollection,
  type BackupHead,
} from '../format/format.ts';
import { PartReader, type Part, type RowSink } from '../restore/part-reader.ts';
import { indexesOf, needsCompletion } from '../restore/restore.ts';
import type { Selected } from '../restore/selection.ts';
import { applyWrites, CollectionSink, type Write } from '../restore/sinks.ts';
import { CollectionHistory, Timeline } from '../restore/timeline.ts';
import { isFollowed } from '../snapshot/backup.ts';
import { markedForPurge, withoutPurge } from './own-purges.ts';
import { writeState, type Position, type StandbyState, advancePosition } from './state.ts';

export interface RoundDeps {
  readonly database: OpenDatabase;
  readonly position: Position | undefined;
  readonly copies: StandbyState['copies'];
  /** Whether the last round has ended with `RevocationAhead`. */
  readonly hasRevocation: boolean;
  readonly signal: AbortSignal;
  /** Called with the number of documents, changes and points that were read. */
  readonly onRead: (count: number) => void;
}

export class RevocationAhead extends Error {}

/** A collection that the standby already has. */
interface Follower {
  readonly id: number;
  readonly sink: CollectionSink;
  /** Rows that wait for another row of their transaction to give up a unique value. */
  postponed: Map<Uuid, ValueObject>;
}

/** A local transaction takes no further one of the primary once it has this many changes. */
const changesPerCommit = 2000;
const postponedPerBatch = 64;

const textOf = (value: object): string =>
  JSON.stringify(value, (_, each: unknown) => (typeof each === 'bigint' ? String(each) : each));
const digestOf = ({ count: _, ...definition }: BackedUpCollection): string =>
  createHash('sha256').update(textOf(definition)).digest('base64url');
const indexText = ({ id: _, ...spec }: IndexSpec & { readonly id?: unknown }): string =>
  textOf(spec);

export class Round {
  readonly #deps: RoundDeps;
  readonly #head: BackupHead;
  readonly #wanted: readonly Selected[];
  readonly #followers = new Map<number, Follower>();
  readonly #sinks = new Map<number, RowSink>();
  readonly #queue: BackedUpChange[] = [];
  #position: Position | undefined;
  #transaction: Transaction | undefined;
  /** Set while one schema transaction applies the whole part. Its statements may be repeated. */
  #statement:
    (<Result>(work: (schema: TransactionSchema) => Promise<Result>) => Promise<Result>) | undefined;
  #version = '';
  #uncommitted = 0;
  #needsFence = false;

  constructor(deps: RoundDeps, head: BackupHead) {
    this.#deps = deps;
    this.#head = head;
    this.#position = deps.position;
    this.#wanted = head.collections
      .filter(({ namespace, spec: { name }, isHidden }) =>
        isFollowed({ namespace, name, state: isHidden && 'hidden' }),
      )
      .map((each) => ({
        ...each,
        spec: withoutSubscriptions(each.spec),
        history: new CollectionHistory(each),
      }));
  }

  async apply(part: Part): Promise<void> {
    const { database, copies, signal } = this.#deps;
    for (const id of this.#head.written ?? []) if (copies[id] !== undefined) this.#follow(id);
    const changed = this.#wanted.filter(
      ({ id, history }) => copies[id]?.[1] !== digestOf(history.last),
    );
    await this.#placeNamespaces();
    if (
      changed.length > 0 ||
      this.#deps.hasRevocation ||
      leavesGap(this.#head) !== (this.#position?.gap !== undefined) ||
      this.#head.kind === 'full' ||
      this.#wanted.length !== Object.keys(copies).length
    )
      await inSchemaTransaction(database, { signal, isReplay: true }, (statement, transaction) => {
        [this.#statement, this.#transaction] = [statement, transaction];
        return this.#redefine(changed, part);
      });
    else
      try {
        await this.#read(part);
        await this.#advance();
      } finally {
        this.#transaction?.rollback();
      }
    await this.#followNamed();
  }

  #follow(primaryId: number): void {
    const { database, copies } = this.#deps;
    const local = database.store.catalog().byId(copies[primaryId]![0])!;
    const wanted = this.#wanted.find(({ id }) => id === primaryId)?.history.last;
    if (wanted === undefined) return;
    const history = new CollectionHistory({ ...wanted, spec: specOf(local), layout: local.layout });
    for (const { version, collections = [] } of [...(this.#head.schemaChanges ?? []), this.#head])
      for (const each of collections) if (each.id === primaryId) history.redefine(each, version);
    const { columns, retention } = wanted.spec;
    const sink = new CollectionSink(
      database,
      history,
      { ...local, columns, retention, encryption: undefined },
      [],
    );
    this.#followers.set(primaryId, { id: local.id, sink, postponed: new Map() });
    this.#sinks.set(primaryId, {
      documentsOf() {
        throw damaged('it has all documents of a collection that the standby has');
      },
      apply: (change) => void this.#queue.push(change as BackedUpChange),
      flush: () => this.#drain(),
    });
  }

  async #redefine(changed: readonly Selected[], part: Part): Promise<void> {
    const { database, copies: before } = this.#deps;
    const statement = this.#statement!;
    const ids = new Map(
      this.#wanted.flatMap(({ id }) => (before[id] ? [[id, before[id][0]]] : [])),
    );
    const kept = new Set(ids.values());
    const catalog = database.store.catalog();
    const marker = catalog.find(systemNamespace, partialMarker);
    if (marker === undefined && leavesGap(this.#head))
      await statement((schema) =>
        schema.createCollection(systemNamespace, { name: partialMarker }),
      );
    if (marker !== undefined && !leavesGap(this.#head))
      await statement((schema) => schema.dropCollection(marker));
    const hasUsers = this.#wanted.some(({ namespace, spec }) => holdsUsers({ namespace, ...spec }));
    const hasMissedChanges = this.#head.kind === 'full' || this.#position?.gap !== undefined;
    for (const each of catalog.namespaces().flatMap((name) => catalog.collections(name)))
      if (isFollowed(each) && !kept.has(each.id) && (hasUsers || !holdsUsers(each))) {
        const marked = markedForPurge(each, this.#head, hasMissedChanges);
        if (marked !== undefined)
          await statement((schema) =>
            schema.replayDefinition(each.id, marked, each.layout, each.indexes),
          );
        await statement((schema) => schema.dropCollection(schema.catalog().byId(each.id)!));
      }
    // A name can have passed from one collection to another.
    for (const { id, spec } of changed) {
      const own = ids.has(id) ? catalog.byId(ids.get(id)!)! : undefined;
      if (own === undefined || own.name === spec.name) continue;
      const unnamed = { ...specOf(own), name: `renamed ${own.id}` };
      await statement((schema) =>
        schema.replayDefinition(own.id, unnamed, own.layout, own.indexes),
      );
    }
    const redefine = ({ id, spec, layout, indexes }: Selected): Promise<unknown> =>
      statement((schema) => {
        const own = schema.catalog().byId(ids.get(id)!)!;
        const texts = indexes.map(indexText);
        return schema.replayDefinition(
          own.id,
          withoutPurge(spec),
          layout,
          own.indexes.filter(
            (index) => index.state === 'ready' && texts.includes(indexText(indexSpecOf(index))),
          ),
        );
      });
    const added = changed.filter(({ id }) => !ids.has(id));
    const targets =
      added.length === 0
        ? []
        : await statement((schema) =>
            schema.stageCollections(
              added.map((each) => ({
                ...each,
                spec: {
                  ...each.spec,
                  encryption: undefined,
                  foreignKeys: each.spec.foreignKeys && [],
                },
                indexes: indexesOf(each, 'maintained'),
              })),
            ),
          );
    for (const each of changed) if (ids.has(each.id)) await redefine(each);
    const sinks = added.map(({ id, history }, n) => {
      ids.set(id, targets[n]!.id);
      return this.#sinks
        .set(id, new CollectionSink(database, history, targets[n]!, []))
        .get(id) as CollectionSink;
    });
    try {
      await this.#read(part);
    } finally {
      for (const sink of sinks) await sink.close();
    }
    await this.#advance();
    for (const each of changed) {
      const isNew = before[each.id] === undefined;
      for (const index of [
        ...(isNew ? [] : indexesOf(each, 'maintained')),
        ...indexesOf(each, 'built'),
      ])
        await statement((schema) =>
          schema.createIndex(schema.catalog().byId(ids.get(each.id)!)!, index),
        );
      if (isNew && needsCompletion(each)) await redefine(each);
    }
    // A change of grants may withdraw a privilege on a schema, or the last one of a role.
    const { fence } = database.privileges.directory;
    const grantsChanged = changed.some(
      ({ namespace, spec }) =>
        !isDeepEqual(catalog.find(namespace, spec.name)?.access, spec.access),
    );
    if (fence !== undefined && (this.#needsFence || grantsChanged))
      await statement((schema) => fence.set(schema));
    const copies = Object.fromEntries(
      this.#wanted.map(({ id, history }) => [id, [ids.get(id)!, digestOf(history.last)] as const]),
    );
    await this.#write((transaction) => writeState(transaction, 'copies', copies));
  }

  #read(part: Part): Promise<void> {
    return new PartReader({
      timeline: new Timeline(undefined),
      sinks: this.#sinks,
      onRead: this.#deps.onRead,
    }).read(part);
  }

  #write<Result>(work: (transaction: Transaction) => Promise<Result>): Promise<Result> {
    this.#deps.signal.throwIfAborted();
    const transaction = (this.#transaction ??= this.#deps.database.store.begin({
      isolation: 'snapshot',
      isReplay: true,
    }));
    return this.#statement?.(() => work(transaction)) ?? work(transaction);
  }

  async #drain(): Promise<void> {
    for (const change of this.#queue.splice(0)) {
      assert(change.version >= this.#version, 'Y1: changes arrive in the order of their versions');
      if (
        change.version !== this.#version &&
        this.#uncommitted >= changesPerCommit &&
        this.#statement === undefined
      )
        await this.#advance(this.#version);
      this.#version = change.version;
      this.#uncommitted += 'points' in change ? Math.ceil(change.points.times.length / 20) : 1;
      this.#followers.get(change.id)!.sink.apply(change);
    }
    await this.#flush();
  }

  async #flush(): Promise<void> {
    for (const follower of this.#followers.values()) {
      const writes = follower.sink.takeWrites();
      if (writes.length > 0)
        follower.postponed = await this.#write(async (transaction) => {
          const [target, postponed] = [
            transaction.catalog.byId(follower.id)!,
            new Map(follower.postponed),
          ];
          if (holdsUsers(target))
            this.#needsFence ||= await hasRevocation(transaction.reader(target), writes);
          if (this.#needsFence && this.#statement === undefined) throw new RevocationAhead();
          await applyWrites(transaction, target, writes, postponed);
          await transaction.writer(target).makeRoom();
          return postponed;
        });
    }
  }

  /** Records that all changes up to a version are applied, or all of the part. Commits unless definitions have changed. */
  async #advance(version?: string): Promise<void> {
    await this.#flush();
    const rounds = this.#position?.rounds ?? 0;
    const reached =
      version === undefined
        ? { token: this.#head.to, timeMs: Math.floor(this.#head.timeMs), rounds: rounds + 1 }
        : {
            token: version,
            partEnd: this.#head.to,
            timeMs: msOfTimestamp(tryTimestamp(version)!),
            rounds,
          };
    const next = withGap(reached, this.#position, this.#head);
    await this.#write(async (transaction) => {
      for (const { id, postponed } of this.#followers.values()) {
        const writes = [...postponed].map(([uuid, document]) => ({ uuid, document }));
        while (writes.length > 0) {
          const target = transaction.catalog.byId(id)!;
          await applyWrites(transaction, target, writes.splice(-postponedPerBatch));
          await transaction.writer(target).makeRoom();
        }
      }
      await advancePosition(transaction, this.#position, next);
    });
    if (this.#statement !== undefined) return;
    await this.#transaction!.commit();
    for (const { postponed } of this.#followers.values()) postponed.clear();
    [this.#position, this.#transaction, this.#uncommitted] = [next, undefined, 0];
  }

  async #placeNamespaces(): Promise<void> {
    const { database, signal } = this.#deps;
    const { store } = database;
    const { colocated } = this.#head;
    for (const name of new Set([...colocated, ...store.catalog().namespaces()])) {
      const isWanted = colocated.includes(name);
      if (store.catalog().isColocated(name) === isWanted) continue;
      try {
        await store.setColocated(name, isWanted, { signal, isReplay: true });
      } catch (error) {
        // This round may yet drop a collection that is in the way, or another move is running. The next round tries again.
        if (!hasCode(error, 'MOVE_REFUSED', 'COLLECTION_EXISTS')) throw error;
      }
    }
  }

  #followNamed(): Promise<void> {
    const { store } = this.#deps.database;
    const { graphs, analyzers } = this.#head;
    const catalog = store.catalog();
    const own = {
      analyzers: catalog.namespaces().flatMap((name) => catalog.analyzers(name)),
      graphs: catalog.namespaces().flatMap((namespace) =>
        catalog.graphs(namespace).map(({ name, edgeDefinitions, orphanCollections }) => ({
          namespace,
          name,
          edgeDefinitions,
          orphanCollections,
        })),
      ),
    };
    const without = <Item extends object>(
      all: readonly Item[],
      others: readonly object[],
    ): Item[] => {
      const texts = new Set(others.map(textOf));
      return all.filter((each) => !texts.has(textOf(each)));
    };
    return store.replaySchema(async (schema) => {
      for (const { namespace, name } of without(own.analyzers, analyzers))
        await schema.dropAnalyzer(namespace, name);
      for (const { namespace, name, definition } of without(analyzers, own.analyzers))
        await schema.createAnalyzer(namespace, name, definition);
      for (const { namespace, name } of without(own.graphs, graphs))
        await schema.dropGraph(namespace, name);
      for (const { namespace, ...spec } of without(graphs, own.graphs))
        await schema.createGraph(namespace, spec, { isRestored: true });
      for (const each of this.#wanted)
        for (const index of indexesOf(each, 'online'))
          await schema.createIndex(catalog.find(each.namespace, each.spec.name)!, index);
    });
  }
}

function holdsUsers({
  namespace,
  name,
}: {
  readonly namespace: string;
  readonly name: string;
}): boolean {
  return namespace === systemNamespace && name === 'access';
}

async function hasRevocation(users: TableReader, writes: readonly Write[]): Promise<boolean> {
  const rows = writes.filter((write) => 'uuid' in write);
  const stored = await users.getMany(rows.map(({ uuid }) => uuid));
  return rows.some(({ document }, i) =>
    mayRevoke(stored[i]?.document() as AuthRecord | undefined, document as AuthRecord | undefined),
  );
}

/** A full part is never sent if the standby would lack any of its rows. */
function leavesGap({ omitted, kind }: BackupHead): boolean {
  return omitted !== undefined && kind !== 'full';
}

function withGap(next: Position, last: Position | undefined, head: BackupHead): Position {
  if (!leavesGap(head)) return next;
  const {
    token,
    partEnd = token,
    gap = { after: partEnd, collections: [] },
    timeMs,
    rounds,
  } = last!;
  const collections = [...new Set([...gap.collections, ...head.omitted!.collections])];
  return { ...next, timeMs, rounds, gap: { ...gap, collections } };
}

function withoutSubscriptions(spec: Selected['spec']): Selected['spec'] {
  const { sql } = spec;
  return sql?.database === undefined
    ? spec
    : { ...spec, sql: { ...sql, database: { ...sql.database, subscriptions: undefined } } };
}
