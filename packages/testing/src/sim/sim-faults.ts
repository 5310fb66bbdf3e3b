import { themisError, type ErrorCode } from '@themisdb/protocol';

export type DiskOperation =
  | 'open'
  | 'read'
  | 'write'
  | 'datasync'
  | 'truncate'
  | 'allocate'
  | 'close'
  | 'size'
  | 'list'
  | 'exists'
  | 'makeDirectory'
  | 'rename'
  | 'link'
  | 'remove'
  | 'availableBytes'
  | 'syncDirectory';

export interface DiskFault {
  readonly operation: DiskOperation;
  /** Fails the nth matching operation from now, counting from 1. Default 1. */
  readonly nth?: number;
  /** Only operations on paths that start with this. */
  readonly path?: string;
  /** `DISK_IO` (default) or `DISK_FULL`. */
  readonly code?: 'DISK_IO' | 'DISK_FULL';
}

/** The injected faults that have not fired yet. */
export class SimFaults {
  #waiting: { readonly fault: DiskFault; left: number }[] = [];

  order(fault: DiskFault): void {
    this.#waiting.push({ fault, left: fault.nth ?? 1 });
  }

  /** Counts an operation, and returns an error code if it must fail. */
  strike(operation: DiskOperation, path: string): 'DISK_IO' | 'DISK_FULL' | undefined {
    let struck: DiskFault | undefined;
    for (const entry of this.#waiting) {
      const { fault } = entry;
      if (fault.operation !== operation || !path.startsWith(fault.path ?? '')) continue;
      if (--entry.left === 0) struck ??= fault;
    }
    this.#waiting = this.#waiting.filter(({ left }) => left > 0);
    return struck && (struck.code ?? 'DISK_IO');
  }
}

/** Builds the error that the real disk would throw. */
export function simError(code: ErrorCode, operation: string, path: string): Error {
  return themisError(code, {
    message: `${operation} of ${path === '' ? 'the root folder' : path} failed: simulated`,
    details: { operation, path },
  });
}
