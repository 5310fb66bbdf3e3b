import type { Value } from '@themisdb/base';
import { Columns } from '@themisdb/columnar';
import { keptBytes } from '../batches.ts';
import type { QueryAccount } from '../memory.ts';
import type { Execution } from '../operator.ts';
import { hashesOf } from '../vectors/hash-table.ts';
import { BatchFile, type Block } from './batch-file.ts';

/** Rows are collected up to this size, so that each partition gets large blocks. */
const pendingBytesMax = 8 * 2 ** 20;

/** Divides rows on disk by the hash of some registers. Within a partition, they keep their order. It must be closed. */
export class Partitions {
  readonly file: BatchFile;
  /** Partitions with the same seed divide equal keys alike. */
  readonly seed: number;
  /** The blocks of each partition, which are complete after `flush`. */
  readonly lists: readonly Block[][];
  readonly #keys: readonly number[];
  readonly #run: Execution;
  readonly #held: QueryAccount;
  #first: readonly Value[] | undefined;
  readonly #isOwner: boolean;
  readonly #pending: { readonly batch: Columns; readonly hashes: Int32Array }[] = [];

  constructor(
    keys: readonly number[],
    run: Execution,
    nodeId: number,
    like: { readonly seed?: number; readonly file?: BatchFile } = {},
  ) {
    this.file = like.file ?? new BatchFile(run, nodeId);
    this.seed = like.seed ?? (run.pausable.random() * 2 ** 32) | 0;
    // With little memory, the blocks of 32 partitions would be tiny.
    this.lists = Array.from({ length: run.memory.blockBytes < 2 ** 16 ? 4 : 32 }, () => []);
    this.#keys = keys;
    this.#run = run;
    this.#held = run.memory.open();
    this.#isOwner = like.file === undefined;
  }

  async add(batch: Columns): Promise<void> {
    if (batch.length === 0) return;
    const bytes = keptBytes(batch, this.#first) + 8 * batch.length;
    this.#first ??= batch.bases[0];
    const keys = this.#keys.map((register) => batch.column(register));
    this.#pending.push({ batch, hashes: await hashesOf(keys, batch.length, this.seed, this.#run) });
    if (!this.#held.tryCharge(bytes) || this.#held.used > pendingBytesMax) await this.flush();
  }

  async flush(): Promise<void> {
    if (this.#pending.length === 0) return;
    const all = Columns.concat(this.#pending.map(({ batch }) => batch));
    const shift = Math.clz32(this.lists.length - 1);
    const ids = this.#pending.splice(0).map(({ hashes }) => hashes);
    for (const part of ids) for (let i = 0; i < part.length; i++) part[i]! >>>= shift;
    const { starts, rows } = groupById(ids, this.lists.length);
    for (const [n, blocks] of this.lists.entries())
      await this.file.append(all.select(rows.subarray(starts[n], starts[n + 1])), blocks);
    this.#held.release();
  }

  close(): void {
    this.#held.release();
    if (this.#isOwner) this.file.close();
  }
}

/** A stable counting sort. The rows with an id are `rows[starts[id]]` up to `rows[starts[id + 1]]`. */
export function groupById(
  parts: readonly Int32Array[],
  count: number,
): { readonly starts: Int32Array; readonly rows: Int32Array } {
  const starts = new Int32Array(count + 2);
  for (const ids of parts) for (let i = 0; i < ids.length; i++) starts[ids[i]! + 2]!++;
  for (let id = 2; id < starts.length; id++) starts[id]! += starts[id - 1]!;
  const rows = new Int32Array(starts.at(-1)!);
  let row = 0;
  for (const ids of parts)
    for (let i = 0; i < ids.length; i++) rows[starts[ids[i]! + 1]!++] = row++;
  return { starts, rows };
}
