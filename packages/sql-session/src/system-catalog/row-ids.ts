import type { Account } from '@themisdb/base';
import { uuidOfKey, hashOfText } from '@themisdb/sharding';
import { unsupported } from '@themisdb/sql';
import { formatTimestamp, type Transaction } from '@themisdb/storage';
import { oidOfCollection, type CollectionInfo } from '@themisdb/catalog';

/** As in PostgreSQL, offsets start at 1. Clients such as DuckDB read the offset and the block as signed integers. */
const offsetsPerBlock = 2 ** 15 - 1;
/** No row has a lower block, so that a page number which a client has computed can be recognized. */
const firstBlock = 2 ** 28;
/** The highest block is left out too, because clients use it as an upper bound. */
const slots = (2 ** 31 - 1 - firstBlock) * offsetsPerBlock;

interface RowVersion {
  readonly tableOid: number;
  readonly version: string;
  /** The number of writes that the transaction had made when it first read the `ctid`. */
  readonly writes: number;
}

/**
 * The values of `ctid`. Rows have no address, so the value is a hash of the row's version: its `_rev` and `_key`.
 * A transaction remembers the values that it has computed, to keep them distinct and to find their rows.
 */
export class RowIds {
  readonly #memory: Account;
  readonly #rows = new Map<number, RowVersion>();
  #bytes = 0;

  constructor(memory: Account) {
    this.#memory = memory;
  }

  ctidOf(tableOid: number, version: string, writes: number): number {
    const hash = Number(hashOfText(`${tableOid} ${version}`) % BigInt(slots));
    for (let slot = hash; ; slot = (slot + 1) % slots) {
      const block = firstBlock + Math.floor(slot / offsetsPerBlock);
      const ctid = block * 2 ** 16 + (slot % offsetsPerBlock) + 1;
      const row = this.#rows.get(ctid);
      if (row?.tableOid === tableOid && row.version === version) return ctid;
      if (row !== undefined) continue;
      const bytes = 80 + 2 * version.length;
      this.#memory.charge(bytes, 'the values of ctid');
      this.#bytes += bytes;
      this.#rows.set(ctid, { tableOid, version, writes });
      return ctid;
    }
  }

  /** Returns the empty string for a value that no row of the table can have. @throws 0A000 */
  versionOf(tableOid: number, ctid: number): string {
    const row = this.#rows.get(ctid);
    if (row === undefined && ctid % 2 ** 16 !== 0)
      throw unsupported(
        'a ctid that this transaction has not read',
        'Read and use it in one transaction, or identify the row by its primary key or by _key.',
      );
    return row?.tableOid === tableOid ? row.version : '';
  }

  /** Whether the row may have changed under the same `ctid`, because all writes of a transaction have one `_rev`. */
  mayBeStale(ctid: number, table: CollectionInfo, transaction: Transaction): boolean {
    const row = this.#rows.get(ctid);
    if (row?.tableOid !== oidOfCollection(table) || row.writes === transaction.writes) return false;
    const revision = formatTimestamp(transaction.provisionalVersion);
    return (
      row.version.startsWith(revision) &&
      transaction.mayHaveRewritten(table, uuidOfKey(table, row.version.slice(revision.length)))
    );
  }

  release(): void {
    this.#memory.release(this.#bytes);
  }
}

/** Checks a value with which `ctid` is compared by order. Up to `(0,1)`, it means the start of the table. @throws 0A000 */
export function mustCtidBound(ctid: number): number {
  if (ctid > 1 && ctid < firstBlock * 2 ** 16)
    throw unsupported(
      'selecting a range of pages by ctid',
      'Divide the table by ranges of its primary key or of _key.',
    );
  return ctid;
}
