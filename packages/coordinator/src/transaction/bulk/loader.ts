import {
  orAfter,
  assert,
  thresholds,
  type Awaitable,
  ByteWriter,
  concatPooled,
  copyWords,
  equalBytes,
  hasCode,
  pooledBytes,
  thenReturn,
  utf8Encode,
  type Value,
  type ValueObject,
  viewOf,
} from '@themisdb/base';
import { copyBytes, describeRun, entriesOfBlock, readRun } from '@themisdb/kv';
import { themisError, writeUuid } from '@themisdb/protocol';
import { tokenOf } from '@themisdb/sharding';
import { shownNameOf, type CollectionInfo } from '@themisdb/catalog';
import {
  deferrableOn,
  type LoadOptions,
  type RunContent,
  type StagedPart,
  type CollectionRules,
  hasOnly,
  rowRuleKinds,
  type EncodedRows,
  type RowLoader,
  type StoredRecord,
  type Transaction,
  PathReader,
  SeenReferences,
} from '@themisdb/storage';
import {
  setU64,
  decodeBody,
  envelopeBytes,
  stagedEnvelope,
  ownerBytes,
  space,
  tokenBytes,
  type AnyRecord,
  type CommittedRecord,
} from '@themisdb/storage/format';
import { keyExists, RowBatch, lineBytes, lineOf } from '@themisdb/storage/commit';
import { storedFormOf, tryAwaitDefaults } from '../write/new-row.ts';
import type { TransactionState } from '../state.ts';
import { valueTaken } from '../write/value-taken.ts';
import type { TransactionWriter } from '../write/writer.ts';
import { JsonRowWriter } from './json-row.ts';
import { mustHaveShortParts, partBytesMax } from '../write/long-parts.ts';
import { ownerWriter, type OwnerWriter } from './owner.ts';
import { RowCopier } from './row-copier.ts';
import { SortedRows, type Duplicate } from './sorted-rows.ts';
import {
  prefersStaging,
  sparesSearchIndexes,
  stageCollection,
  tryLockTable,
} from './stage-writes.ts';
import type { StagedLayer } from './staged-layer.ts';
import { getNewest, overlaid } from './staged-reads.ts';
import { TextRowWriter, type TextRow } from './text-row.ts';

interface Host {
  readonly state: TransactionState;
  readonly transaction: Transaction;
  readonly writer: TransactionWriter;
}

const headBytes = ownerBytes + envelopeBytes;
const newEnvelope = viewOf(stagedEnvelope(0n));
/** The memory and the time are looked at after this many bytes of records. */
const breathBytes = 16 * 1024;
/** Staging needs every shard, but ordinary writes need only their own. A load that fits into the write buffer waits this long for all to respond. */
const shardsTimeoutMs = 2000;

export function partOf({ id }: CollectionInfo, content: RunContent): StagedPart {
  if (content === 'records') return { space: space.record, owner: id };
  return { space: content.isPlaced ? space.placed : space.index, owner: content.index.id };
}

/**
 * Implements `Loader`.
 *
 * 1. Encode each row into a sort buffer, and derive its index entries and claims. Full buffers are spilled.
 * 2. Merge each sorter. Equal neighbours are duplicates.
 * 3. Send the result through each shard's log into a staging area, as run files.
 * 4. Only now lock the table against other writers. Look up the keys and claims in the newest data, and check the
 *    foreign keys. The transaction's later reads see the staged runs as a layer.
 * 5. The transaction's commit links the runs into the table, with its version. This is the commit point.
 *
 * A small load becomes ordinary writes after step 1. After a crash before step 5, the areas expire.
 */
export class BulkLoader implements RowLoader {
  readonly #host: Host;
  readonly #collection: CollectionInfo;
  readonly #options: LoadOptions;
  readonly #rules: CollectionRules | undefined;
  readonly #rows: SortedRows;
  readonly #writeOwner: OwnerWriter;
  readonly #text: TextRowWriter | undefined;
  readonly #json: JsonRowWriter | undefined;
  readonly #copier: RowCopier | undefined;
  /** The layer that the transaction has not taken over yet. */
  #layer: StagedLayer | undefined;
  /** Whether the write buffer has room for the rows. */
  #fits = false;
  #count = 0;
  #bytes = 0;
  #sinceBreath = 0;

  constructor(host: Host, collection: CollectionInfo, options: LoadOptions) {
    const { deps } = host.state;
    assert(
      host.transaction.writer(collection).canLoad(true),
      'a load implements the rules of its table',
    );
    this.#host = host;
    this.#collection = collection;
    this.#options = options;
    host.state.origin.clock = options.session ?? host.state.origin.clock;
    this.#rules = host.state.rulesOf(collection);
    this.#rows = new SortedRows(host.state, collection, collection.indexes);
    this.#writeOwner = ownerWriter(collection);
    this.#text =
      options.columns && new TextRowWriter(collection, options.columns, this.#rules, host.state);
    this.#copier =
      options.rewrites && RowCopier.tryCreate(collection, options.rewrites, deps.limits);
    const isPlain =
      collection.type === 'document' &&
      (collection.layout ?? collection.shardKey) === undefined &&
      hasOnly(this.#rules, ['edge removal', 'foreign keys']);
    this.#json = isPlain ? new JsonRowWriter(this.#rows.records.out, deps.limits) : undefined;
  }

  add(given: ValueObject, line: number): Awaitable<void> {
    const { state } = this.#host;
    const collection = this.#collection;
    const drawing = tryAwaitDefaults(state, this.#host.writer, collection, this.#rules, given);
    if (drawing !== undefined) return drawing.then((row) => this.add(row, line));
    const { key, uuid, document } = storedFormOf(
      state,
      collection,
      this.#rules,
      given,
      this.#options.session !== undefined,
    );
    const body = state.deps.arena.encode(collection, document, key);
    const start = this.#begin();
    const { out } = this.#rows.records;
    out.raw(body);
    setU64(out.bytes, start, tokenOf(collection, uuid));
    writeUuid(uuid, out.bytes, start + tokenBytes);
    // Rules can be slow.
    if (this.#rows.slice.isOver) this.#sinceBreath = Infinity;
    return this.#end(start, line);
  }

  addJson(bytes: Uint8Array, from: number, end: number, line: number): Awaitable<boolean> {
    const { keyMaker, limits } = this.#host.state.deps;
    const json = this.#json;
    if (json === undefined || end - from > 2 * limits.documentValuesMax) return false;
    const { out } = this.#rows.records;
    const start = this.#begin();
    if (!json.write(bytes, from, end)) {
      out.length = start;
      return false;
    }
    if (json.keyStart < 0) json.insertKey(utf8Encode(keyMaker.next()));
    this.#writeOwner(out.bytes, json.keyStart, json.keyEnd, out.bytes, start);
    return thenReturn(this.#end(start, line), true);
  }

  addFields(row: TextRow, line: number): Awaitable<void> {
    const text = this.#text!;
    const { out } = this.#rows.records;
    const start = this.#begin();
    if (!text.write(out, row)) {
      out.length = start;
      return this.add(text.documentOf(row, out.bytes, start + headBytes), line);
    }
    // Checks can be slow.
    if (text.hasChecks && this.#rows.slice.isOver) this.#sinceBreath = Infinity;
    this.#writeOwner(text.key.bytes, 0, text.key.length, out.bytes, start);
    return this.#end(start, line);
  }

  addRewritten(row: StoredRecord, computed: ValueObject): Awaitable<boolean> {
    const copier = this.#copier;
    if (copier === undefined) return false;
    const { out } = this.#rows.records;
    const start = this.#begin();
    if (!copier.write(out, row as AnyRecord, computed)) {
      out.length = start;
      return false;
    }
    // The caller's conversions can be slow.
    if (this.#rows.slice.isOver) this.#sinceBreath = Infinity;
    this.#writeOwner(copier.key.bytes, 0, copier.key.length, out.bytes, start);
    return thenReturn(this.#end(start, 0), true);
  }

  async addRows(rows: EncodedRows, lines: readonly number[]): Promise<void> {
    assert(rows instanceof RowBatch, 'rows come from a RowEncoder');
    if (this.#json === undefined) {
      for (const [i, document] of rows.documents().entries()) await this.add(document, lines[i]!);
      return;
    }
    const { out } = this.#rows.records;
    const { bytes, places } = rows;
    for (let i = 0; i < places.length; i++) {
      const place = places[i]!;
      const start = this.#begin();
      out.raw(bytes.subarray(place.start, place.end));
      this.#writeOwner(bytes, place.keyStart, place.keyEnd, out.bytes, start);
      const ending = this.#end(start, lines[i]!);
      if (ending !== undefined) await ending;
    }
  }

  async addRun(content: RunContent, file: Uint8Array): Promise<void> {
    if (content === 'records') this.#count += describeRun(file).entries;
    this.#layer ??= await this.#host.state.openLayer(this.#collection.id);
    await this.#layer.writeFile(
      { ...partOf(this.#collection, content), areInserts: content === 'records' },
      file,
    );
    await this.#rows.slice.next();
  }

  async addRecords(
    file: Uint8Array,
    convert?: (document: ValueObject) => ValueObject | undefined,
  ): Promise<void> {
    const { bytes, places } = readRun(file);
    const [keyReader, values, key] = [
      new PathReader([{ steps: ['_key'] }]),
      [null] as Value[],
      new ByteWriter(),
    ];
    for (let at = 0; at < places.length; at += 4) {
      const body = places[at + 2]! + envelopeBytes;
      if (convert !== undefined) {
        const document = convert(decodeBody(this.#collection, bytes, body));
        if (document !== undefined) await this.add(document, this.#count);
        continue;
      }
      keyReader.read(bytes, body, values, 0, this.#collection.layout);
      key.length = 0;
      key.text(values[0] as string);
      const start = this.#begin();
      const { out } = this.#rows.records;
      out.raw(bytes.subarray(body, places[at + 3]));
      this.#writeOwner(key.bytes, 0, key.length, out.bytes, start);
      const ending = this.#end(start, this.#count);
      if (ending !== undefined) await ending;
    }
  }

  async finish(): Promise<void> {
    const { state, transaction, writer } = this.#host;
    const collection = this.#collection;
    const rows = this.#rows;
    if (writer.current(collection).schemaVersion !== collection.schemaVersion)
      throw themisError('WRITE_CONFLICT', {
        message: `the definition of "${shownNameOf(collection)}" was changed during the load; run it again`,
      });
    this.#options.checkSize?.(this.#bytes);
    const fits = (this.#fits =
      this.#layer === undefined &&
      !rows.hasSpilled &&
      state.usedShare + state.shareOf(this.#count, rows.bytes, this.#count * rows.parts.length) <
        0.7);
    const avoidsLock =
      this.#options.avoidsLock === true &&
      transaction.schema?.isPrivate(collection.id) !== true &&
      !prefersStaging(state, collection, this.#count);
    const { mayLock = true } = this.#options;
    if (fits && (rows.isSmall || avoidsLock || !mayLock)) return await this.#insert();
    if (fits && (await sparesSearchIndexes(state, collection, this.#count)))
      return await this.#insert();
    const layer = (this.#layer ??= await this.#openLayer(fits));
    if (layer === undefined) return await this.#insert();
    try {
      rows.duplicate = undefined;
      await rows.stage(layer);
      if (!(await this.#isDistinct()) || !(await this.#lock(fits))) return await this.#insert();
      await stageCollection(state, collection, transaction.locks !== undefined);
      await this.#findTaken(layer);
      if (!(await this.#isDistinct())) return await this.#insert();
      state.writes.addLayer(layer);
      this.#layer = undefined;
    } finally {
      this.#closeLayer();
    }
    state.writes.addCount(collection.id, this.#count);
    state.writes.noteStaged(this.#count);
    await this.#checkReferences();
  }

  close(): Promise<void> {
    this.#closeLayer();
    return this.#rows.close();
  }

  #closeLayer(): void {
    this.#layer?.close();
    this.#layer = undefined;
  }

  /** Appends the head of a record, and returns its offset. */
  #begin(): number {
    const { out } = this.#rows.records;
    out.reserve(headBytes);
    out.length = copyWords(newEnvelope, 0, envelopeBytes, out.view, out.length + ownerBytes);
    return out.length - headBytes;
  }

  /** Completes the record at `start`, from the index with the position `first` on. */
  #end(start: number, line: number, first = 0): Promise<void> | undefined {
    const { records, indexes } = this.#rows;
    if (first === 0 && records.out.length - start > partBytesMax)
      mustHaveShortParts(
        this.#host.state,
        this.#collection,
        records.out.subarray(start + headBytes),
      );
    for (let i = first; i < indexes.length; i++) {
      const adding = indexes[i]!.add(records.out.bytes, start, start + headBytes, line);
      if (adding !== undefined) return adding.then(this.#end.bind(this, start, line, i + 1));
    }
    records.out.u32(line);
    records.endEntry(ownerBytes);
    this.#count++;
    this.#bytes += records.out.length - start;
    if ((this.#sinceBreath += records.out.length - start) < breathBytes) return undefined;
    this.#options.checkSize?.(this.#bytes);
    this.#sinceBreath = 0;
    return this.#rows.breathe();
  }

  async #openLayer(mayGiveUp: boolean): Promise<StagedLayer | undefined> {
    const { state } = this.#host;
    const isImpatient = this.#options.lockMsMax !== undefined;
    const opening = state.openLayer(this.#collection.id);
    if (!mayGiveUp && !isImpatient) return await opening;
    try {
      const layer = await orAfter(opening, state.deps.env.timers, shardsTimeoutMs, undefined);
      if (layer !== undefined) return layer;
      throw themisError('NO_LEADER', {
        message: 'a load needs all shards of its table, and one does not respond',
      });
    } catch (error) {
      opening.then(
        (late) => late.close(),
        () => undefined,
      );
      if (isImpatient || !hasCode(error, 'NO_LEADER')) throw error;
      return undefined;
    }
  }

  async #lock(mayGiveUp: boolean): Promise<boolean> {
    const { lockMsMax } = this.#options;
    const { state } = this.#host;
    if (mayGiveUp && lockMsMax === undefined) return await tryLockTable(state, this.#collection);
    await state.tableLocks.lock(this.#collection.id, lockMsMax);
    return true;
  }

  /** Passes the rows to the transaction's writer, as one statement. */
  async #insert(): Promise<void> {
    const { state, writer, transaction } = this.#host;
    const collection = this.#collection;
    const rows: { readonly line: number; readonly value: Uint8Array }[] = [];
    const write = async (): Promise<void> => {
      rows.sort((a, b) => b.line - a.line);
      while (rows.length > 0) {
        if (state.slice.isOver) await state.slice.pause();
        const some = rows.splice(-500).reverse();
        const documents = some.map(({ value }) => decodeBody(collection, value, envelopeBytes));
        const results = await writer.insertMany(collection, documents, { isStored: true });
        for (const [i, result] of results.entries())
          if ('error' in result) await this.#refuse(result.error, some[i]!.line, documents[i]!);
        if (!this.#fits) await transaction.writer(collection).makeRoom();
      }
    };
    await writer.statement({ session: this.#options.session }, async () => {
      for await (const block of this.#rows.records.sorted()) {
        entriesOfBlock(block).forEach(({ value }, i) =>
          rows.push({ line: lineOf(block, 4 * i), value }),
        );
        if (!this.#fits) await write();
      }
      await write();
    });
  }

  async #findTaken(layer: StagedLayer): Promise<void> {
    const { state } = this.#host;
    const { id: collectionId } = this.#collection;
    const earlier = state.layers.filter((each) => each.collectionId === collectionId);
    const counts = await layer.callAll('settleWrites', { collectionId });
    if (earlier.length === 0 && counts.every((count) => count === 0)) return;
    for (const part of this.#rows.parts.filter(({ isUnique }) => isUnique)) {
      const prefix = state.deps.keys.owned(part.space, part.owner);
      for await (const block of part.sorter.sorted()) {
        const { bytes, places } = block;
        const keys: Uint8Array[] = [];
        for (let at = 0; at < places.length; at += 4) {
          const key = pooledBytes(prefix.length + places[at + 1]! - places[at]!);
          copyBytes(
            bytes,
            places[at]!,
            places[at + 1]!,
            key,
            copyBytes(prefix, 0, prefix.length, key, 0),
          );
          keys.push(key);
        }
        const found = await overlaid(earlier, keys, await getNewest(layer, keys, false));
        for (let i = 0; i < found.length; i++)
          if (found[i] !== undefined) this.#rows.noteDuplicate(part, block, 4 * i);
        await this.#rows.slice.next();
      }
    }
  }

  /** Returns false for a duplicate that a deferrable constraint may permit for now, and throws for any other. */
  async #isDistinct(): Promise<boolean> {
    const { duplicate } = this.#rows;
    if (duplicate === undefined) return true;
    const collection = this.#collection;
    if (duplicate.index !== undefined && deferrableOn(collection, duplicate.index) !== undefined)
      return false;
    const document = decodeBody(collection, await this.#recordOf(duplicate), envelopeBytes);
    const [{ index }, key] = [duplicate, document['_key'] as string];
    return await this.#refuse(
      index === undefined
        ? keyExists(collection, key)
        : valueTaken({ index, key: duplicate.key }, { collection, key }, undefined),
      duplicate.line,
      document,
    );
  }

  async #recordOf({ index, value, line }: Duplicate): Promise<Uint8Array> {
    if (index !== undefined)
      for await (const block of this.#rows.records.sorted()) {
        const found = entriesOfBlock(block).find(
          ({ key }, i) => lineOf(block, 4 * i) === line && equalBytes(key, value),
        );
        if (found !== undefined) return found.value;
      }
    return value;
  }

  /** Runs the checks that follow a write, for one row with each value of a foreign key. */
  async #checkReferences(): Promise<void> {
    const { state } = this.#host;
    const collection = this.#collection;
    const { foreignKeys = [], layout } = collection;
    if (this.#rules?.afterWrite === undefined) return;
    const checksAll = !hasOnly(this.#rules, [
      ...rowRuleKinds,
      'session defaults',
      'edge removal',
      'foreign keys',
    ]);
    let isFirst = true;
    const keys = foreignKeys.map((key) => new SeenReferences(collection, key));
    const prefix = state.deps.keys.owned(space.record, collection.id);
    const lines = new Map<CommittedRecord, number>();
    let batchBytes = 0;
    for await (const block of this.#rows.records.sorted()) {
      const { bytes, places } = block;
      for (let at = 0; at < places.length; at += 4) {
        let isNew = checksAll || isFirst;
        isFirst = false;
        for (const seen of keys) {
          seen.reader.read(bytes, places[at + 2]! + envelopeBytes, seen.values, 0, layout);
          if (seen.addValues()) isNew = true;
        }
        if (!isNew) continue;
        const after = state.recordOf(
          collection,
          concatPooled(prefix, bytes.subarray(places[at], places[at + 1])),
          concatPooled(bytes.subarray(places[at + 2], places[at + 3]! - lineBytes)),
        );
        lines.set(after, lineOf(block, at));
        batchBytes += after.byteLength + headBytes;
      }
      if (keys.length === 0 && !checksAll) break;
      if (batchBytes >= thresholds.fetchedBytes / 4) {
        await this.#checkRows(lines, checksAll);
        lines.clear();
        batchBytes = 0;
      }
      await this.#rows.slice.next();
    }
    await this.#checkRows(lines, checksAll);
  }

  /** @param checksAll Whether other rules than the foreign keys have to see the rows. */
  async #checkRows(lines: ReadonlyMap<CommittedRecord, number>, checksAll: boolean): Promise<void> {
    const { state, transaction } = this.#host;
    const { afterWrite, unconfirmed } = this.#rules!;
    let rows: readonly CommittedRecord[] = [...lines.keys()];
    if (!checksAll && unconfirmed !== undefined)
      await state.runChecks([
        async () => {
          rows = await unconfirmed(transaction, rows);
        },
      ]);
    const check = (after: CommittedRecord): Promise<void> =>
      afterWrite!(transaction, { collection: this.#collection, after }).catch((error: unknown) =>
        this.#refuse(error, lines.get(after)!, after.document()),
      );
    await state.runChecks(rows.map((row) => () => check(row)));
  }

  async #refuse(error: unknown, line: number, document: ValueObject): Promise<never> {
    const { refusal } = this.#options;
    throw refusal === undefined || hasCode(error, 'WRITE_CONFLICT')
      ? error
      : await refusal(error, line, document);
  }
}
