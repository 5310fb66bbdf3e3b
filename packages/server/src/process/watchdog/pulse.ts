import type { QueryIdentity } from '@themisdb/base';

const textUnitsShown = 200;
/**
 * Indexes into the shared integers: the heartbeat count, whether a query is running, and two lengths.
 */
const [beats, isComputing, idBytes, textUnits] = [0, 1, 2, 3];
const idAt = 16;
const textAt = idAt + 32;
const memoryBytes = textAt + 2 * 400;

/**
 * Shared memory through which the main thread publishes its heartbeat and current query to the watchdog
 * thread.
 */
export class Pulse {
  readonly memory: SharedArrayBuffer;
  readonly #numbers: Int32Array;
  readonly #id: Buffer;
  readonly #text: Uint16Array;
  #written: QueryIdentity | undefined;

  constructor(memory: SharedArrayBuffer = new SharedArrayBuffer(memoryBytes)) {
    this.memory = memory;
    this.#numbers = new Int32Array(memory, 0, 4);
    this.#id = Buffer.from(memory, idAt, textAt - idAt);
    this.#text = new Uint16Array(memory, textAt);
  }

  beat(): void {
    Atomics.add(this.#numbers, beats, 1);
  }

  get beats(): number {
    return Atomics.load(this.#numbers, beats);
  }

  /**
   * Publishes the running query. Unchanged text is not rewritten, because the same query often runs
   * repeatedly.
   */
  setQuery(query: QueryIdentity | undefined): void {
    if (query !== undefined && query !== this.#written) this.#write(query);
    this.#numbers[isComputing] = query === undefined ? 0 : 1;
  }

  #write(query: QueryIdentity): void {
    const { id, namespace, text } = query;
    const written = this.#written;
    this.#written = query;
    for (let i = 0; i < id.length; i++) this.#id[i] = id.charCodeAt(i);
    this.#numbers[idBytes] = id.length;
    if (text === written?.text && namespace === written.namespace) return;
    const units = this.#text;
    const shown = Math.min(text.length, textUnitsShown);
    let end = 0;
    for (let i = 0; i < namespace.length; i++) units[end++] = namespace.charCodeAt(i);
    units[end++] = 0x0a;
    for (let i = 0; i < shown; i++) units[end++] = text.charCodeAt(i);
    this.#numbers[textUnits] = end;
  }

  /** The running query, with its text truncated. */
  get query(): QueryIdentity | undefined {
    if (Atomics.load(this.#numbers, isComputing) === 0) return undefined;
    const id = this.#id.toString('latin1', 0, this.#numbers[idBytes]);
    const shown = String.fromCharCode(...this.#text.subarray(0, this.#numbers[textUnits]));
    const end = shown.indexOf('\n');
    return { id, namespace: shown.slice(0, end), text: shown.slice(end + 1) };
  }
}
