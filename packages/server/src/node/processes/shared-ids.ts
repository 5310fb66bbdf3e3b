// The transaction ids of a node with several processes. `txid_current()` cannot wait for the owner, so the open ids are
// posted in one small file, the board, which all processes read and write. It also has the floor, below which no id is given out.
//
// 1. To open an id, a process posts it, and then reads the floor. If the id is below that, it is given up for another.
// 2. To end an id, the owner raises the floor above it, and then reads the board. It announces the floor and the ids below it
//    in the feed, and so after the commit of the ended id.
//
// Each side writes before it reads, so at least one of them sees the other's write. Therefore, an id below the announced floor
// is either listed or finished, wherever a process is paused or killed. That is X1 of `transaction-ids.ts`.
import { isThemisError, type ByteReader, type Disk, type DiskFile, type Env } from '@themisdb/base';
import type { OwnerLink } from '@themisdb/cluster';
import type { KvMirrors } from '@themisdb/kv';
import { nodeNotices } from '@themisdb/replication';
import { firstIdAt, idStep, type IdRegistry, type OpenIds } from '@themisdb/sql-session';
import { processesFolder, type ProcessAddresses } from '../node-options.ts';
import type { OwnerServices } from './owner-services.ts';

const path = `${processesFolder}/transaction-ids`;
const retryMs = 1000;

/**
 * A file of 64-bit slots. The first has the floor, and the others belong to the processes in turn. Only its process fills a
 * slot, and only the owner clears it.
 */
class Board {
  readonly #file: DiskFile;
  readonly #processes: readonly number[];
  #buffer = new BigUint64Array(256);

  constructor(file: DiskFile, { peers }: ProcessAddresses) {
    this.#file = file;
    this.#processes = peers.map(({ id }) => id);
  }

  /** The result is valid until the next call. */
  read(): BigUint64Array {
    for (;;) {
      const bytes = this.#file.readNow!(0, new Uint8Array(this.#buffer.buffer));
      if (bytes < this.#buffer.byteLength) return this.#buffer.subarray(0, Math.floor(bytes / 8));
      this.#buffer = new BigUint64Array(2 * this.#buffer.length);
    }
  }

  write(slot: number, value: bigint): void {
    this.#file.writeNow!(8 * slot, new Uint8Array(BigUint64Array.of(value).buffer));
  }

  /** Lists the slots of a process, without end. */
  *slotsOf(process: number): Generator<number, never> {
    const { length } = this.#processes;
    for (let slot = 1 + this.#processes.indexOf(process); ; slot += length) yield slot;
  }

  close(): Promise<void> {
    return this.#file.close();
  }
}

export abstract class SharedIds implements IdRegistry {
  readonly isShared = true;
  /** Until the first announcement, no id is known to be finished. */
  current: OpenIds = { open: [], next: 1n };
  protected readonly board: Board;
  protected isClosed = false;
  readonly #process: number;

  protected constructor(board: Board, process: number) {
    this.board = board;
    this.#process = process;
  }

  /** Step 1. @throws DISK_FULL, DISK_IO */
  open(earliest: bigint): bigint {
    for (;;) {
      const slots = this.board.read();
      const highest = slots.reduce((a, b) => (a > b ? a : b));
      const steps = highest < earliest ? 0n : (highest - earliest) / idStep + 1n;
      const id = earliest + steps * idStep;
      this.board.write(this.#freeSlot(slots), id);
      if (id >= this.board.read()[0]!) return id;
      void this.end(id);
    }
  }

  abstract end(id: bigint): Promise<void> | undefined;

  close(): Promise<void> {
    this.isClosed = true;
    return this.board.close();
  }

  #freeSlot(slots: BigUint64Array): number {
    const own = this.board.slotsOf(this.#process);
    for (;;) {
      const slot = own.next().value;
      if ((slots[slot] ?? 0n) === 0n) return slot;
    }
  }
}

/** The ids as a session process has them. */
export class MirroredIds extends SharedIds {
  readonly #link: OwnerLink;
  readonly #owner: OwnerServices;

  private constructor(board: Board, process: number, link: OwnerLink, owner: OwnerServices) {
    super(board, process);
    this.#link = link;
    this.#owner = owner;
  }

  static async attach(
    role: ProcessAddresses & { readonly id: number; readonly ownerDisk: Disk },
    link: OwnerLink,
    owner: OwnerServices,
  ): Promise<MirroredIds> {
    return new MirroredIds(
      new Board(await role.ownerDisk.open(path, {}), role),
      role.id,
      link,
      owner,
    );
  }

  /** It fails only if the owner has ended, which ends this process too. */
  end(id: bigint): Promise<void> {
    return this.#owner
      .ask('endIds', [String(id)])
      .then(() => this.#link.catchUp())
      .catch(() => undefined);
  }

  readonly follow = (notice: ByteReader): void => {
    const readId = (): bigint => (BigInt(notice.u32()) << 32n) | BigInt(notice.u32());
    const next = readId();
    const open: bigint[] = [];
    while (!notice.isAtEnd) open.push(readId());
    this.current = { open, next };
  };
}

/** The ids as the owner has them, whose jobs and guests have transactions too. */
export class OwnerIds extends SharedIds {
  readonly #env: Pick<Env, 'timers'>;
  readonly #mirrors: KvMirrors;

  private constructor(board: Board, process: number, env: Env, mirrors: KvMirrors) {
    super(board, process);
    this.#env = env;
    this.#mirrors = mirrors;
    this.current = { open: [], next: firstIdAt(env.clock.nowMs()) };
    board.write(0, this.current.next);
  }

  /** Removes what the processes of an earlier run have left, and makes a new board. @throws DISK_FULL, DISK_IO */
  static async create(role: ProcessAddresses, env: Env, mirrors: KvMirrors): Promise<OwnerIds> {
    await env.disk.remove(processesFolder);
    await env.disk.makeDirectory(processesFolder);
    const board = new Board(await env.disk.open(path, { create: true }), role);
    return new OwnerIds(board, role.peers[0]!.id, env, mirrors);
  }

  end(id: bigint): undefined {
    this.endAll([id]);
  }

  /** The ids stay open for as long as the board cannot be written. */
  endAll(ids: readonly bigint[]): void {
    if (this.isClosed) return;
    try {
      this.#announce(this.#remove(ids));
    } catch (error) {
      if (!isThemisError(error)) throw error;
      this.#env.timers.after(retryMs, () => this.endAll(ids));
    }
  }

  postedBy(process: number): bigint[] {
    const slots = this.isClosed ? new BigUint64Array() : this.board.read();
    const ids: bigint[] = [];
    for (const slot of this.board.slotsOf(process)) {
      if (slot >= slots.length) break;
      if (slots[slot] !== 0n) ids.push(slots[slot]!);
    }
    return ids;
  }

  /** Step 2. */
  #remove(ended: readonly bigint[]): OpenIds {
    const before = this.current;
    const next = ended.reduce((floor, id) => (id < floor ? floor : id + 1n), before.next);
    if (next > before.next) this.board.write(0, next);
    const wasOpen = new Set(before.open);
    const open: bigint[] = [];
    for (const [slot, id] of this.board.read().entries()) {
      if (slot === 0 || id === 0n) continue;
      if (ended.includes(id)) this.board.write(slot, 0n);
      // An id that has come too late for an earlier floor is about to be given up.
      else if (id < before.next ? wasOpen.has(id) : id < next) open.push(id);
    }
    return { open: open.sort((a, b) => (a < b ? -1 : 1)), next };
  }

  #announce(ids: OpenIds): void {
    this.current = ids;
    this.#mirrors.announce(nodeNotices, (out) => {
      for (const id of [ids.next, ...ids.open]) out.u64(id);
    });
  }
}
