import {
  andThen,
  objectFrom,
  type Awaitable,
  type Holder,
  type Quota,
  type Value,
} from '@themisdb/base';
import { valueBytes } from '@themisdb/expression';
import type { ValueList } from '../../contract/query-engine.ts';
import { QueryAccount } from '../memory.ts';
import type { QueryFiles, SpillFolder } from './spill-folder.ts';
import { Spool, type SpoolCursor } from './spool.ts';

/** Values go into the spool in batches of this size, so a short list never has one. */
const batchBytes = 64 * 1024;
/** A list shares the memory with the transaction whose writes it accompanies. */
const heldShare = 1 / 16;

interface Spooled {
  readonly id: number;
  readonly spool: Spool;
  readonly cursor: SpoolCursor;
  readonly memory: QueryAccount;
  readonly files: QueryFiles | undefined;
}

/** The spools of an engine that belong to no query. Their numbers are negative, unlike those of `Execution.spools`. */
export class SharedSpools {
  readonly byNumber: Map<number, Spool> = new Map();
  readonly #pool: Quota;
  readonly #folder: SpillFolder | undefined;
  #last = 0;

  constructor(pool: Quota, folder: SpillFolder | undefined) {
    this.#pool = pool;
    this.#folder = folder;
  }

  open(holder: Holder | undefined): Spooled {
    const [pool, folder] = [this.#pool, this.#folder];
    const spill = folder && {
      thresholdBytes: Math.min(folder.thresholdBytes, heldShare * pool.leaseMax),
    };
    const memory = new QueryAccount({ pool, holder, memoryLimit: pool.leaseMax, spill });
    const files = folder?.forQuery(holder);
    // Each block waits for the disk, so no other pause is needed.
    const owner = {
      memory,
      batchRows: 1000,
      temporaryFile: () => files!.create(),
      pausable: { work: () => false },
      checkpoint: () => false,
      pause: () => Promise.resolve(),
      noteSpill() {},
    };
    const spool = new Spool(owner, 0);
    this.byNumber.set(--this.#last, spool);
    return { id: this.#last, spool, cursor: spool.cursor(0), memory, files };
  }

  close({ id, memory, files }: Spooled): void {
    this.byNumber.delete(id);
    memory.close();
    files?.close();
  }
}

export class SpooledList implements ValueList {
  length = 0;
  readonly #spools: SharedSpools;
  readonly #holder: Holder | undefined;
  #pending: Value[] = [];
  #pendingBytes = 0;
  #spooled: Spooled | undefined;

  constructor(spools: SharedSpools, holder: Holder | undefined) {
    this.#spools = spools;
    this.#holder = holder;
  }

  add(value: Value): Awaitable<void> {
    this.length++;
    this.#pending.push(value);
    return (this.#pendingBytes += 8 + valueBytes(value)) < batchBytes ? undefined : this.#flush();
  }

  at(position: number): Awaitable<Value> {
    if (this.#spooled === undefined) return this.#pending[position]!;
    const { cursor } = this.#spooled;
    return cursor.has(position)
      ? cursor.at(position)
      : andThen(this.asParameter(), () => cursor.load(position));
  }

  asParameter(): Awaitable<Value> {
    return this.#spooled === undefined ? this.#pending : this.#finishSpool();
  }

  async #finishSpool(): Promise<Value> {
    const { spool, id } = this.#spooled!;
    await this.#flush();
    await spool.finish();
    return objectFrom({ spool: id, length: this.length });
  }

  clear(): void {
    if (this.#spooled !== undefined) this.#spools.close(this.#spooled);
    this.#spooled = undefined;
    this.#pending = [];
    this.length = this.#pendingBytes = 0;
  }

  #flush(): Promise<void> {
    this.#pendingBytes = 0;
    this.#spooled ??= this.#spools.open(this.#holder);
    return this.#spooled.spool.add(this.#pending.splice(0).map((value) => [value]));
  }
}
