import type { ValueObject } from '@themisdb/base';
import { databaseNameOf, limitsOf, type Catalog } from '@themisdb/catalog';
import { valueBytes } from '@themisdb/expression';
import { themisError } from '@themisdb/protocol';
import type { Transaction } from '@themisdb/storage';
import { backgroundWorker, type Owner } from './principal.ts';

/** Rows take less space on disk than in memory, so they can fit although they are larger than the limit. */
const openFactorMax = 4;

/** What one transaction has added to a namespace with a limit. */
export interface Growth {
  /** Counts the uncompressed size of a write that has succeeded. The next `mustHaveRoom` considers it. */
  add(bytes: number): void;
  /** Returns the `LoadOptions.checkSize` for one load. */
  loadCheck(): (totalBytes: number) => void;
}

interface Uncommitted {
  readonly transaction: Pick<Transaction, 'state'>;
  bytes: number;
}

/** The writes of this process's open transactions to one namespace. No measurement sees them before their commit. */
class OpenWrites {
  bytes = 0;
  readonly #byTransaction = new Map<bigint, Uncommitted>();

  get isEmpty(): boolean {
    return this.#byTransaction.size === 0;
  }

  add(transaction: Transaction, bytes: number): void {
    // The views of one transaction share this value.
    const id = transaction.provisionalVersion;
    let own = this.#byTransaction.get(id);
    if (own === undefined) {
      this.forgetEnded();
      this.#byTransaction.set(id, (own = { transaction, bytes: 0 }));
    }
    own.bytes += bytes;
    this.bytes += bytes;
  }

  forgetEnded(): void {
    for (const [id, { transaction, bytes }] of this.#byTransaction)
      if (transaction.state !== 'open') {
        this.bytes -= bytes;
        this.#byTransaction.delete(id);
      }
  }
}

/** Refuses the writes that could enlarge a namespace which has exceeded its `disk_limit`, or is about to. */
export class DiskLimits {
  readonly #catalog: () => Catalog;
  readonly #open = new Map<string, OpenWrites>();
  #usedBytes: ReadonlyMap<string, number> = new Map();

  constructor(catalog: () => Catalog) {
    this.#catalog = catalog;
  }

  /** The sizes of the namespaces that have a limit. */
  get usedBytes(): ReadonlyMap<string, number> {
    return this.#usedBytes;
  }

  /** The program that assembles the database measures the namespaces, and calls this regularly. */
  update(usedBytes: ReadonlyMap<string, number>): void {
    this.#usedBytes = usedBytes;
    for (const [namespace, writes] of this.#open) {
      writes.forgetEnded();
      if (writes.isEmpty) this.#open.delete(namespace);
    }
  }

  appliesTo(namespace: string): boolean {
    return limitsOf(this.#catalog(), namespace)?.diskBytesMax !== undefined;
  }

  /** The server's own jobs, such as a rotation of keys, must be able to finish. @throws LIMIT_EXCEEDED */
  mustHaveRoom({ namespace, principal }: Owner): void {
    const used = this.#usedBytes.get(namespace);
    const open = this.#open.get(namespace);
    if ((used ?? open) === undefined || principal === backgroundWorker) return;
    const max = limitsOf(this.#catalog(), namespace)?.diskBytesMax ?? Infinity;
    if (used !== undefined && used > max)
      throw exceeded(
        max,
        `the database "${databaseNameOf(namespace)}" takes ${used} bytes, but its disk_limit is ${max}; delete rows or drop tables`,
      );
    if (open === undefined || open.bytes <= openFactorMax * max) return;
    open.forgetEnded();
    if (open.bytes > openFactorMax * max)
      throw exceeded(
        max,
        `open transactions add more than ${openFactorMax * max} bytes of rows to the database "${databaseNameOf(namespace)}", but its disk_limit is ${max}; add fewer at a time`,
      );
  }

  /** Returns undefined unless the owner's writes are limited. */
  growthOf(owner: Owner, transaction: Transaction): Growth | undefined {
    const { namespace, principal } = owner;
    if (!this.appliesTo(namespace) || principal === backgroundWorker) return undefined;
    const add = (bytes: number): void => {
      if (!this.#open.has(namespace)) this.#open.set(namespace, new OpenWrites());
      this.#open.get(namespace)!.add(transaction, bytes);
    };
    return {
      add,
      loadCheck: () => {
        let counted = 0;
        return (totalBytes) => {
          add(totalBytes - counted);
          counted = totalBytes;
          this.mustHaveRoom(owner);
        };
      },
    };
  }
}

function exceeded(max: number, message: string): Error {
  return themisError('LIMIT_EXCEEDED', {
    message: `${message}, or ask an administrator to raise the limit`,
    details: { limit: 'disk_limit', max, sqlstate: '53100' },
  });
}

export const scalarBytes = 8;

/** Estimates the encoded size of a row or a patch, for the writes that do not tell it. */
export function bytesOfRow(row: ValueObject): number {
  let bytes = 0;
  for (const value of Object.values(row))
    if (typeof value === 'string') bytes += value.length;
    else bytes += typeof value === 'object' && value !== null ? valueBytes(value) : scalarBytes;
  return bytes;
}
