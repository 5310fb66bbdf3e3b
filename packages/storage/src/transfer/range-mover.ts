import { concatBytes, equalBytes, hasCode, type Env } from '@themisdb/base';
import type { KvOperation } from '@themisdb/kv';
import { themisError } from '@themisdb/protocol';
import type { TokenRange } from '@themisdb/sharding';
import type { CatalogView } from '../catalog/catalog.ts';
import { decodeAnswer } from '../changes/answers.ts';
import { decodeValue } from '../codec/decode.ts';
import type { TransactionContext } from '../context.ts';
import type { OpenState, Shard } from '../contract/shard.ts';
import type { Timestamp } from '../contract/transaction.ts';
import { checkEnvelope, envelopeBytes } from '../envelope.ts';
import { ownerOfEntry } from '../index/entries.ts';
import { KeySpace, metaName, ownerOf, space, spaceOf, tokenBytes } from '../keys.ts';
import { decodeCount } from '../log/counters.ts';
import { sinceNothing, type Part } from '../participant/part.ts';
import { onShard } from '../spanning/route.ts';
import { withoutRange, withRange, type OwnedRanges } from './owned.ts';
import { encodeTransfer, keyRangesOf, partOfTransfer, readsOfTransfer } from './transfer.ts';

/** A range of tokens that is to go from one shard to another. */
export interface RangeMove {
  readonly from: number;
  readonly to: number;
  readonly range: TokenRange;
}

/** What one step has moved. */
export interface MovedPart {
  readonly range: TokenRange;
  readonly entities: number;
  readonly bytes: number;
}

export interface RangeMoverParts {
  readonly env: Pick<Env, 'timers' | 'random'>;
  readonly shards: ReadonlyMap<number, Shard>;
  readonly context: Pick<TransactionContext, 'encoderOf'>;
  readonly ownedBy: (shard: number, state: OpenState) => OwnedRanges;
  /** The catalogue with that number, once it is known here. */
  readonly catalogOf: (number: number) => Promise<CatalogView>;
  readonly commit: (parts: ReadonlyMap<number, Part>, decider: number) => Promise<Timestamp>;
}

/** The size that steps aim at, unless they are asked to be smaller. Reads of all shards wait until one is done. */
export const stepBytesMax: number = 512 * 1024;
const scansAtOnce = 16;
const stepsFirst = 256n;
const attemptsMax = 200;
const retryMs = 10;

/**
 * Moves a range of tokens from one shard to another in small steps. Each is one transaction over both shards: it copies
 * what stands under a few tokens, deletes it where it was, and changes their owner. So nothing is ever half moved, a move that is
 * interrupted goes on where it ended, and only who uses those very tokens waits for a moment.
 */
export class RangeMover {
  readonly #parts: RangeMoverParts;
  /** Tokens of one step: as many as had about the right size last time. */
  #width: bigint | undefined;
  #stepBytes = stepBytesMax;

  constructor(parts: RangeMoverParts) {
    this.#parts = parts;
  }

  /** Moves the first tokens of the range that the one shard still has; undefined when it has none any more. */
  async step(
    { from, to, range }: RangeMove,
    bytes: number = stepBytesMax,
  ): Promise<MovedPart | undefined> {
    this.#stepBytes = bytes;
    const { env, shards } = this.#parts;
    for (let attempt = 1; ; attempt++) {
      try {
        // The first attempt reads while the last step is still being finished. It does not see tokens that are in
        // doubt, so only a later one can tell that none are left.
        const shard = shards.get(from)!;
        const source = await (attempt === 1 ? shard.openNow() : shard.open(await shard.latest()));
        const found = await this.#tryStep(source!, { from, to, range });
        if (found === 'too much') this.#halve();
        else if (found !== undefined || attempt > 1) return found;
      } catch (error) {
        if (!hasCode(error, 'WRITE_CONFLICT', 'SNAPSHOT_TOO_OLD') || attempt >= attemptsMax)
          throw error;
        // Somebody writes there all the time: fewer tokens are more likely to be left alone for a moment.
        if (attempt % 3 === 0) this.#halve();
        await env.timers.sleep(retryMs * (0.5 + env.random.float()));
      }
    }
  }

  #halve(): void {
    this.#width = (this.#width ?? 2n) / 2n || 1n;
  }

  /** Releases `source`. */
  async #tryStep(
    source: OpenState,
    { from, to, range }: RangeMove,
  ): Promise<MovedPart | 'too much' | undefined> {
    const { shards, ownedBy, catalogOf, commit } = this.#parts;
    try {
      const before = ownedBy(from, source);
      const left = firstWithin(before, range);
      if (left === undefined) return undefined;
      this.#width ??= (range.end - range.start) / stepsFirst || 1n;
      const end = left.start + this.#width;
      const part = { start: left.start, end: end < left.end ? end : left.end };
      const catalog = await catalogOf(source.catalog);
      const content = await this.#read(source, { from, to, range: part, catalog });
      if (content === 'too much') return 'too much';
      const target = (await shards.get(to)!.openNow())!;
      const there = ownedBy(to, target);
      target.release();
      if (target.catalog !== source.catalog)
        throw themisError('WRITE_CONFLICT', { message: 'the catalogue is being changed' });
      const counts = [...content.counts];
      const given = encodeTransfer({
        range: part,
        before,
        after: withoutRange(before, part),
        operations: content.deletes,
        counts: counts.map(([id, count]) => [id, -count]),
        addsOwner: there.length === 0,
      });
      const taken = encodeTransfer({
        range: part,
        before: there,
        after: withRange(there, part),
        operations: content.puts,
        counts,
      });
      const ranges = readsOfTransfer(new KeySpace(from), catalog, part);
      const parts = new Map([
        [from, partOfTransfer(given, { since: source.index, reads: { keys: [], ranges } })],
        [to, partOfTransfer(taken, { since: sinceNothing, reads: undefined })],
      ]);
      await commit(parts, to);
      this.#learnWidth(content.bytes);
      return { range: part, entities: content.entities, bytes: content.bytes };
    } finally {
      source.release();
    }
  }

  #learnWidth(bytes: number): void {
    const factor = Math.min(4, Math.max(0.5, this.#stepBytes / Math.max(1, bytes)));
    this.#width = (this.#width! * BigInt(Math.round(factor * 16))) / 16n || 1n;
  }

  /** Everything that stands under those tokens. */
  async #read(source: OpenState, what: ReadWhat): Promise<Content | 'too much'> {
    const { from, to, range, catalog } = what;
    let firstToken: Uint8Array | undefined;
    // What stands under one token moves in one step, however large it is.
    let isOneToken = true;
    const keys = new KeySpace(from);
    const content: Content = { puts: [], deletes: [], counts: new Map(), entities: 0, bytes: 0 };
    const isTooMuch = (): boolean => content.bytes > this.#stepBytes * 4 && !isOneToken;
    const read = async (gte: Uint8Array, lt: Uint8Array): Promise<void> => {
      let hasPoints = false;
      for await (const batch of source.scan({ gte, lt }, { batchEntries: 256 })) {
        for (const { key, value } of batch) {
          const token = key.subarray(gte.length - tokenBytes, gte.length);
          isOneToken &&= equalBytes(token, (firstToken ??= token));
          content.bytes += key.length + value.length;
          content.puts.push({ type: 'put', key: onShard(key, to), value });
          if (spaceOf(key) === space.series) {
            hasPoints = true;
            continue;
          }
          content.deletes.push({ type: 'delete', key });
          if (spaceOf(key) === space.record) this.#addEntries(content, { key, value }, what);
          if (spaceOf(key) === space.dedup) addExpiry(content, { key, value }, what);
        }
        if (isTooMuch()) return;
      }
      // Points are written anew in the background, under other keys than those that were read.
      if (hasPoints) content.deletes.push({ type: 'deleteRange', gte, lt });
    };
    // There are three ranges for each collection, most of them empty, and each costs a round trip.
    const empty = await emptyCollections(source, keys, catalog);
    const waiting = keyRangesOf(keys, catalog, range).filter(
      ({ gte }) => !(spaceOf(gte) === space.record && empty.has(ownerOf(gte))),
    );
    while (waiting.length > 0 && !isTooMuch()) {
      const reads = waiting.splice(0, scansAtOnce).map(({ gte, lt }) => read(gte, lt));
      // The state is released after a failure, so no scan may still be under way then.
      await Promise.allSettled(reads);
      await Promise.all(reads);
    }
    return isTooMuch() ? 'too much' : content;
  }

  #addEntries(content: Content, record: Entry, { from, to, catalog }: ReadWhat): void {
    const { key, value } = record;
    checkEnvelope(value);
    const id = ownerOf(key);
    content.counts.set(id, (content.counts.get(id) ?? 0) + 1);
    content.entities++;
    const indexes = catalog.byId(id)?.indexes ?? [];
    if (indexes.length === 0) return;
    const document = decodeValue(value, envelopeBytes);
    for (const index of indexes)
      for (const entry of this.#parts.context
        .encoderOf(index)
        .entriesOf(document, ownerOfEntry(key))) {
        content.deletes.push({ type: 'delete', key: onShard(entry.key, from) });
        content.puts.push({ type: 'put', key: onShard(entry.key, to), value: entry.value });
      }
  }
}

interface Entry {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

interface ReadWhat {
  readonly from: number;
  readonly to: number;
  readonly range: TokenRange;
  readonly catalog: CatalogView;
}

interface Content {
  readonly puts: KvOperation[];
  readonly deletes: KvOperation[];
  readonly counts: Map<number, number>;
  entities: number;
  bytes: number;
}

/**
 * A scan of RocksDB ends only at the next key that exists. Behind an empty collection it would pass all the records of the
 * next one that earlier steps have deleted, and each step would take longer than the last.
 */
async function emptyCollections(
  state: OpenState,
  keys: KeySpace,
  catalog: CatalogView,
): Promise<ReadonlySet<number>> {
  const ids = Array.from(catalog.content.entries, ({ info }) => info.id);
  const counts = await state.get(ids.map((id) => keys.meta(metaName.count, id)));
  return new Set(ids.filter((_, i) => decodeCount(counts[i]) === 0));
}

/** What remembers when an answer can be forgotten goes with it. */
function addExpiry(content: Content, { key, value }: Entry, { from, to }: ReadWhat): void {
  const place = key.subarray(new KeySpace(from).answer(noBytes).length);
  const { expires } = decodeAnswer(value);
  const expiryOn = (shard: number): Uint8Array => new KeySpace(shard).answerExpiry(expires, place);
  content.deletes.push({ type: 'delete', key: expiryOn(from) });
  content.puts.push({ type: 'put', key: expiryOn(to), value: noBytes });
}

const noBytes: Uint8Array = concatBytes();

/** The first piece of `range` that one of the owned ranges has. */
function firstWithin(owned: OwnedRanges, range: TokenRange): TokenRange | undefined {
  for (const { start, end } of owned) {
    const piece = {
      start: start > range.start ? start : range.start,
      end: end < range.end ? end : range.end,
    };
    if (piece.start < piece.end) return piece;
  }
  return undefined;
}
