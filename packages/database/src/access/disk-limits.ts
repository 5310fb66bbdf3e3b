import { databaseNameOf, limitsOf, type Catalog } from '@themisdb/catalog';
import { themisError } from '@themisdb/protocol';
import { backgroundWorker, type Owner } from './principal.ts';

/** Stored rows are compressed, so a load can fit although its rows are larger than the limit. */
const compressionMax = 4;

/** Refuses the writes that could enlarge a namespace which has exceeded its `disk_limit`. */
export class DiskLimits {
  /** The sizes of the namespaces that have a limit. The program that assembles the database measures them. */
  usedBytes: ReadonlyMap<string, number> = new Map();
  readonly #catalog: () => Catalog;

  constructor(catalog: () => Catalog) {
    this.#catalog = catalog;
  }

  appliesTo(namespace: string): boolean {
    return limitsOf(this.#catalog(), namespace)?.diskBytesMax !== undefined;
  }

  /** The server's own jobs, such as a rotation of keys, must be able to finish. @throws LIMIT_EXCEEDED */
  mustHaveRoom({ namespace, principal }: Owner): void {
    const used = this.usedBytes.get(namespace);
    if (used === undefined || principal === backgroundWorker) return;
    const max = limitsOf(this.#catalog(), namespace)?.diskBytesMax ?? Infinity;
    if (used <= max) return;
    throw themisError('LIMIT_EXCEEDED', {
      message: `the database "${databaseNameOf(namespace)}" takes ${used} bytes, but its disk_limit is ${max}; delete rows or drop tables, or ask an administrator to raise the limit`,
      details: { limit: 'disk_limit', max, sqlstate: '53100' },
    });
  }

  /** A load counts only after its commit, and until then it could fill the disk. @throws LIMIT_EXCEEDED */
  mustFitLoad({ namespace, principal }: Owner, bytes: number): void {
    const max = limitsOf(this.#catalog(), namespace)?.diskBytesMax ?? Infinity;
    if (bytes <= compressionMax * max || principal === backgroundWorker) return;
    throw themisError('LIMIT_EXCEEDED', {
      message: `the statement adds more than ${compressionMax * max} bytes of rows, but the disk_limit of the database "${databaseNameOf(namespace)}" is ${max}; add fewer at a time, or ask an administrator to raise the limit`,
      details: { limit: 'disk_limit', max, sqlstate: '53100' },
    });
  }
}
