import type { Lease } from '@themisdb/base';
import { sqlError } from '@themisdb/sql';

/** A session can always hold this much, so that it can roll back and clean up while its user has no memory left. */
const guaranteedBytes = 64 * 1024;

/** The memory of everything that a session keeps between its statements. It counts against the share of its user. */
export class SessionMemory {
  readonly #lease: Lease;

  constructor(lease: Lease) {
    this.#lease = lease;
  }

  get used(): number {
    return this.#lease.used;
  }

  /**
   * @param bytes Negative if the thing has shrunk.
   * @param what The plural name of the thing, for the message.
   * @throws 53200, without charging anything.
   */
  charge(bytes: number, what: string): void {
    const lease = this.#lease;
    if (bytes <= 0 || lease.used + bytes <= guaranteedBytes) lease.add(bytes);
    else if (!lease.tryAdd(bytes))
      throw sqlError('53200', `out of memory for ${what}`, {
        detail: `The session holds ${lease.used} bytes and needs ${bytes} more, which exceeds its user's share of ${lease.quota.max} bytes.`,
        hint: 'End the transaction, or run DISCARD ALL. The server setting memoryBytes determines the limit.',
      });
  }

  release(bytes: number): void {
    this.#lease.add(-bytes);
  }

  close(): void {
    this.#lease.close();
  }
}
