import { failShared } from '@themisdb/base/shared-state';
import { tryTimestamp, type Transaction } from '@themisdb/storage';
import type { OpenDatabase } from '@themisdb/database';
import { isThemisError, type Env, type TimerHandle } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import { shardName } from '@themisdb/sharding';
import { z } from 'zod';
import type { WrittenFile } from '../repository/files.ts';
import { fileSchema, type BackupFile, type Manifest } from '../repository/manifest.ts';
import type { BackupRepository } from '../repository/repository.ts';
import { runsOf } from '../snapshot/backup.ts';

/** Asks a node to open the snapshot of a full backup, or to close it. */
export interface SnapshotRequest {
  readonly version: string;
  readonly snapshot: 'open' | 'close';
}

/** Asks a node to write the data of one shard for a full backup. Repeating it returns the progress. */
export interface PieceRequest {
  readonly header: BackupFile;
  readonly encryption?: Manifest['encryption'];
  readonly shard: number;
  readonly version: string;
  readonly collectionIds: readonly number[];
  /** The start and the end of each range of the hash ring, as decimal numbers. */
  readonly ringRanges: readonly (readonly [string, string])[];
}

export interface PieceProgress {
  readonly records: number;
  /** Set once the piece is stored. */
  readonly written?: WrittenFile | undefined;
}

const ringToken = z.string().regex(/^\d{1,20}$/);
const versionText = z.string().regex(/^[\da-f]{16}$/);
const snapshotRequest = z.object({ version: versionText, snapshot: z.enum(['open', 'close']) });
const pieceRequest = z.object({
  header: fileSchema,
  encryption: z.object({ salt: z.string(), check: z.string() }).optional(),
  shard: z.int(),
  version: versionText,
  collectionIds: z.array(z.int()),
  ringRanges: z.array(z.tuple([ringToken, ringToken])),
});

interface Piece {
  records: number;
  readonly written: Promise<WrittenFile>;
  readonly ending: AbortController;
  expiry: TimerHandle | undefined;
}

export interface ShardPiecesDeps {
  readonly env: Pick<Env, 'timers'>;
  readonly database: OpenDatabase;
  readonly openRepository: (signal: AbortSignal) => BackupRepository;
}

const pollMs = 500;
/** A piece is abandoned if the node that runs the backup has not asked about it for this long. */
const idleMsMax = 30_000;

/** Writes pieces of a full backup for the node that runs it. They go to this node's own `backup.target`. */
export class ShardPieces {
  readonly #deps: ShardPiecesDeps;
  readonly #pieces = new Map<string, Piece>();
  /** The snapshot of the latest backup. Only one full backup runs at a time. */
  #snapshot:
    | { readonly version: string; readonly transaction: Transaction; expiry?: TimerHandle }
    | undefined;
  #isClosed = false;

  constructor(deps: ShardPiecesDeps) {
    this.#deps = deps;
  }

  /** Starts a piece if it is new, and waits briefly for it to finish. Rejects if the piece has failed. */
  async advance(body: unknown): Promise<PieceProgress> {
    const { data: change } = snapshotRequest.safeParse(body);
    if (change !== undefined) return this.#changeSnapshot(change).then(() => ({ records: 0 }));
    const { data: request } = pieceRequest.safeParse(body);
    if (request === undefined)
      throw themisError('PROTOCOL_ERROR', {
        message: 'the request for a piece of a backup is malformed',
      });
    const { timers } = this.#deps.env;
    this.#keepSnapshot();
    const id = `${request.header.name} ${request.shard}`;
    const piece = this.#pieces.get(id) ?? this.#start(request);
    this.#pieces.set(id, piece);
    piece.expiry?.cancel();
    piece.expiry = timers.after(idleMsMax, () => this.#end(id));
    try {
      const written = await Promise.race([piece.written, timers.sleep(pollMs)]);
      if (written === undefined) return { records: piece.records };
      this.#end(id);
      return { records: piece.records, written };
    } catch (error) {
      if (isThemisError(error)) this.#end(id);
      throw error;
    }
  }

  /** Abandons all pieces. */
  async close(): Promise<void> {
    this.#isClosed = true;
    const running = [...this.#pieces.values()].map(({ written }) => written);
    for (const id of this.#pieces.keys()) this.#end(id);
    await Promise.allSettled(running);
    this.#closeSnapshot();
  }

  async #changeSnapshot({ version, snapshot }: SnapshotRequest): Promise<void> {
    if (snapshot === 'close')
      return this.#snapshot?.version === version ? this.#closeSnapshot() : undefined;
    const transaction = await this.#deps.database.store.beginSnapshot({
      readOnly: true,
      sameAs: tryTimestamp(version),
    });
    if (this.#isClosed) return transaction.rollback();
    this.#closeSnapshot();
    this.#snapshot = { version, transaction };
    this.#keepSnapshot();
  }

  #keepSnapshot(): void {
    if (this.#snapshot === undefined) return;
    this.#snapshot.expiry?.cancel();
    this.#snapshot.expiry = this.#deps.env.timers.after(idleMsMax, () => this.#closeSnapshot());
  }

  /** Ends the pieces that are reading the snapshot, and then releases it. */
  #closeSnapshot(): void {
    const [snapshot, running] = [
      this.#snapshot,
      [...this.#pieces.values()].map(({ written }) => written),
    ];
    this.#snapshot = undefined;
    snapshot?.expiry?.cancel();
    for (const id of this.#pieces.keys()) this.#end(id);
    Promise.allSettled(running)
      .then(() => snapshot?.transaction.rollback())
      .catch(failShared);
  }

  #start({ header, encryption, shard, ringRanges, ...request }: PieceRequest): Piece {
    const { database, openRepository } = this.#deps;
    const ending = new AbortController();
    const { signal } = ending;
    const ranges = ringRanges.map(([start, end]) => ({ start: BigInt(start), end: BigInt(end) }));
    const write = async (): Promise<WrittenFile> => {
      const writer = await openRepository(signal).join(header, encryption);
      if (this.#snapshot?.version !== request.version)
        throw themisError('SNAPSHOT_TOO_OLD', {
          message: 'this node does not have the snapshot of the backup',
        });
      const runs = runsOf(
        database,
        this.#snapshot.transaction,
        { ...request, ringRanges: ranges },
        (count) => (piece.records += count),
      );
      return writer.write(shardName(shard), runs, { signal, hasRuns: true });
    };
    const piece: Piece = { records: 0, written: write(), ending, expiry: undefined };
    return piece;
  }

  #end(id: string): void {
    const piece = this.#pieces.get(id);
    this.#pieces.delete(id);
    piece?.expiry?.cancel();
    piece?.ending.abort(themisError('SHUTTING_DOWN', { message: 'the backup was abandoned' }));
  }
}
