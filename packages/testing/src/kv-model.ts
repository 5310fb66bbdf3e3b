import {
  compareBytes,
  concatBytes,
  equalBytes,
  InvariantError,
  toHex,
  type Prng,
} from '@themisdb/base';
import type { KvEngine, KvEntry, KvOperation, KvRange, KvSnapshot } from '@themisdb/kv';

/** The reference model: a sorted array that is scanned in full for every read. */
class Model {
  entries: KvEntry[] = [];

  apply(operation: KvOperation): void {
    const isHit = (key: Uint8Array): boolean =>
      operation.type === 'deleteRange'
        ? compareBytes(key, operation.gte) >= 0 && compareBytes(key, operation.lt) < 0
        : equalBytes(key, operation.key);
    this.entries = this.entries.filter(({ key }) => !isHit(key));
    if (operation.type !== 'put') return;
    this.entries.push({ key: operation.key, value: operation.value });
    this.entries.sort((a, b) => compareBytes(a.key, b.key));
  }

  get(wanted: Uint8Array): Uint8Array | undefined {
    return this.entries.find(({ key }) => equalBytes(key, wanted))?.value;
  }

  scan({ gte, lt }: KvRange, reverse: boolean, limit: number): KvEntry[] {
    const found = this.entries.filter(
      ({ key }) =>
        (gte === undefined || compareBytes(key, gte) >= 0) &&
        (lt === undefined || compareBytes(key, lt) < 0),
    );
    return (reverse ? found.reverse() : found).slice(0, limit);
  }

  copy(): Model {
    const copy = new Model();
    copy.entries = this.entries;
    return copy;
  }
}

/**
 * Runs random operations on `engine` and on a reference model, and compares every result. Keys are short and
 * use few byte values, including 00 and ff, so that keys are often equal or prefixes of each other. Some
 * writes are not awaited until the next read, to test their ordering. Throws at the first difference, with an
 * error that names the step.
 */
export async function runKvModelCheck(engine: KvEngine, prng: Prng, steps: number): Promise<void> {
  const run = new Run(engine, prng);
  for (let step = 0; step < steps; step++) {
    try {
      await run.step();
    } catch (error) {
      throw new Error(`step ${step}: ${String(error)}`, { cause: error });
    }
  }
  await run.end();
}

interface Held {
  readonly snapshot: KvSnapshot;
  readonly model: Model;
}

const keyBytes = [0x00, 0x01, 0x61, 0x62, 0x7f, 0x80, 0xfe, 0xff] as const;

class Run {
  readonly #engine: KvEngine;
  readonly #prng: Prng;
  readonly #model = new Model();
  readonly #held: Held[] = [];
  #writes: Promise<void>[] = [];

  constructor(engine: KvEngine, prng: Prng) {
    this.#engine = engine;
    this.#prng = prng;
  }

  step(): Promise<void> {
    const dice = this.#prng.below(1000);
    if (dice < 400) return this.#write();
    if (dice < 550) return this.#gets();
    if (dice < 850) return this.#scan();
    if (dice < 900) return this.#hold();
    if (dice < 960) return this.#letGo();
    if (dice < 985) return this.#sideBySide();
    return dice < 998 ? this.#settled(() => this.#engine.flush()) : this.#compact();
  }

  async end(): Promise<void> {
    while (this.#held.length > 0) await this.#letGo();
    await this.#compare(() => this.#scanOnce({}, this.#model, undefined));
  }

  async #write(): Promise<void> {
    const batch = Array.from({ length: this.#prng.below(7) }, () => this.#operation());
    this.#writes.push(Promise.resolve(this.#engine.write(batch)));
    for (const operation of batch) this.#model.apply(operation);
    if (this.#prng.chance(0.6)) await this.#settled(async () => {});
  }

  async #gets(): Promise<void> {
    const view = this.#view();
    const keys = Array.from({ length: this.#prng.below(6) }, () => this.#key());
    await this.#compare(async () => {
      const options = { snapshot: view.snapshot };
      const values = this.#prng.chance(0.5)
        ? await this.#engine.multiGet(keys, options)
        : await Promise.all(keys.map(async (key) => this.#engine.get(key, options)));
      same(
        values.map(show),
        keys.map((key) => show(view.model.get(key))),
      );
    });
  }

  async #scan(): Promise<void> {
    const view = this.#view();
    const range = this.#range();
    await this.#compare(() => this.#scanOnce(range, view.model, view.snapshot));
    if (view.snapshot !== undefined) this.#readCursor(range, view.model, view.snapshot);
  }

  /** A cursor gives the entries of a scan, or the first of them if it stalls. */
  #readCursor({ gte, lt }: KvRange, model: Model, snapshot: KvSnapshot): void {
    if (gte === undefined || lt === undefined) return;
    for (const reverse of [false, true]) {
      const cursor = this.#engine.cursor?.({ gte, lt }, { snapshot, reverse });
      if (cursor === undefined) return;
      const found: KvEntry[] = [];
      while (cursor.advance()) found.push({ key: cursor.key, value: cursor.value! });
      const expected = model.scan({ gte, lt }, reverse, cursor.isStalled ? found.length : Infinity);
      const shown = ({ key, value }: KvEntry): string => `${show(key)}=${show(value)}`;
      same(found.map(shown), expected.map(shown));
    }
  }

  async #scanOnce(range: KvRange, model: Model, snapshot: KvSnapshot | undefined): Promise<void> {
    const prng = this.#prng;
    const reverse = prng.chance(0.4);
    const keysOnly = prng.chance(0.2);
    const limit = prng.chance(0.5) ? prng.below(12) : undefined;
    const batchEntries = prng.chance(0.7) ? prng.between(1, 9) : undefined;
    const leaveAfter = prng.chance(0.2) ? prng.between(1, 2) : Infinity;
    const seen: KvEntry[] = [];
    let batches = 0;
    const options = { reverse, keysOnly, limit, batchEntries, snapshot };
    for await (const batch of this.#engine.scan(range, options)) {
      if (batch.length === 0) throw new InvariantError('an empty batch');
      seen.push(...batch);
      if (++batches >= leaveAfter) break;
    }
    const left = batches >= leaveAfter ? seen.length : Infinity;
    const expected = model.scan(range, reverse, Math.min(limit ?? Infinity, left));
    same(
      seen.map((entry) => `${show(entry.key)}=${show(entry.value)}`),
      expected.map(({ key, value }) => `${show(key)}=${keysOnly ? '' : show(value)}`),
    );
  }

  /** Runs several reads concurrently, on the engine and on its snapshots. */
  async #sideBySide(): Promise<void> {
    await this.#compare(async () => {
      const scans = Array.from({ length: 4 }, () => {
        const view = this.#view();
        return this.#scanOnce(this.#range(), view.model, view.snapshot);
      });
      await Promise.all(scans);
    });
  }

  async #hold(): Promise<void> {
    if (this.#held.length >= 4) return;
    await this.#settled(async () => {
      this.#held.push({ snapshot: this.#engine.snapshot(), model: this.#model.copy() });
    });
  }

  async #letGo(): Promise<void> {
    if (this.#held.length === 0) return;
    const [held] = this.#held.splice(this.#prng.below(this.#held.length), 1);
    held!.snapshot.release();
  }

  async #compact(): Promise<void> {
    await this.#settled(() => this.#engine.compact(this.#prng.chance(0.5) ? this.#range() : {}));
  }

  #compare(read: () => Promise<void>): Promise<void> {
    return this.#settled(read);
  }

  async #settled(next: () => Promise<void>): Promise<void> {
    const writes = this.#writes;
    this.#writes = [];
    await Promise.all(writes);
    await next();
  }

  #view(): { readonly snapshot: KvSnapshot | undefined; readonly model: Model } {
    if (this.#held.length === 0 || this.#prng.chance(0.6)) {
      return { snapshot: undefined, model: this.#model };
    }
    return this.#prng.pick(this.#held);
  }

  #operation(): KvOperation {
    const dice = this.#prng.below(100);
    if (dice < 70) return { type: 'put', key: this.#key(), value: this.#value() };
    if (dice < 92) return { type: 'delete', key: this.#key() };
    return { type: 'deleteRange', gte: this.#key(), lt: this.#key() };
  }

  #range(): KvRange {
    const gte = this.#prng.chance(0.7) ? this.#key() : undefined;
    const lt = this.#prng.chance(0.7) ? this.#key() : undefined;
    return { gte, lt };
  }

  #key(): Uint8Array {
    const length = this.#prng.below(4);
    const key = Uint8Array.from({ length }, () => this.#prng.pick(keyBytes));
    return this.#prng.chance(0.02) ? concatBytes(key, new Uint8Array(300).fill(0xff)) : key;
  }

  #value(): Uint8Array {
    const length = this.#prng.chance(0.03) ? 10_000 : this.#prng.below(12);
    return new Uint8Array(length).fill(this.#prng.below(256));
  }
}

/** Formats a value briefly, but precisely enough to distinguish values. */
function show(bytes: Uint8Array | undefined): string {
  if (bytes === undefined) return '-';
  return bytes.length <= 16
    ? toHex(bytes)
    : `${toHex(bytes.subarray(0, 8))}..${bytes.length}..${toHex(bytes.subarray(-1))}`;
}

function same(actual: readonly string[], expected: readonly string[]): void {
  const a = actual.join(' ');
  const b = expected.join(' ');
  if (a !== b) throw new InvariantError(`\n  actual   ${a}\n  expected ${b}`);
}
