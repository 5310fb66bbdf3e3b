import type { OpenDatabase } from '@themisdb/database';
import { isThemisError, type Env, type TimerHandle } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import { shardName } from '@themisdb/sharding';
import { z } from 'zod';
import type { WrittenFile } from '../repository/files.ts';
import { fileSchema, type BackupFile, type Manifest } from '../repository/manifest.ts';
import type { BackupRepository } from '../repository/repository.ts';
import { documentsAsOf } from '../snapshot/backup.ts';

/** Asks a node to write the documents of one shard for a full backup. Repeating it returns the progress. */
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
  readonly lines: number;
  /** Set once the piece is stored. */
  readonly written?: WrittenFile | undefined;
}

const ringToken = z.string().regex(/^\d{1,20}$/);
const pieceRequest = z.object({
  header: fileSchema,
  encryption: z.object({ salt: z.string(), check: z.string() }).optional(),
  shard: z.int(),
  version: z.string().regex(/^[\da-f]{16}$/),
  collectionIds: z.array(z.int()),
  ringRanges: z.array(z.tuple([ringToken, ringToken])),
});

interface Piece {
  lines: number;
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

  constructor(deps: ShardPiecesDeps) {
    this.#deps = deps;
  }

  /** Starts a piece if it is new, and waits briefly for it to finish. Rejects if the piece has failed. */
  async advance(body: unknown): Promise<PieceProgress> {
    const { data: request } = pieceRequest.safeParse(body);
    if (request === undefined)
      throw themisError('PROTOCOL_ERROR', {
        message: 'the request for a piece of a backup is malformed',
      });
    const { timers } = this.#deps.env;
    const id = `${request.header.name} ${request.shard}`;
    const piece = this.#pieces.get(id) ?? this.#start(request);
    this.#pieces.set(id, piece);
    piece.expiry?.cancel();
    piece.expiry = timers.after(idleMsMax, () => this.#end(id));
    try {
      const written = await Promise.race([piece.written, timers.sleep(pollMs)]);
      if (written === undefined) return { lines: piece.lines };
      this.#end(id);
      return { lines: piece.lines, written };
    } catch (error) {
      if (isThemisError(error)) this.#end(id);
      throw error;
    }
  }

  /** Abandons all pieces. */
  async close(): Promise<void> {
    const running = [...this.#pieces.values()].map(({ written }) => written);
    for (const id of this.#pieces.keys()) this.#end(id);
    await Promise.allSettled(running);
  }

  #start({ header, encryption, shard, ringRanges, ...request }: PieceRequest): Piece {
    const { database, openRepository } = this.#deps;
    const ending = new AbortController();
    const { signal } = ending;
    const ranges = ringRanges.map(([start, end]) => ({ start: BigInt(start), end: BigInt(end) }));
    const write = async (): Promise<WrittenFile> => {
      const writer = await openRepository(signal).join(header, encryption);
      const lines = documentsAsOf(database, { ...request, ringRanges: ranges });
      return writer.write(shardName(shard), lines, {
        signal,
        onLines: (count) => (piece.lines += count),
      });
    };
    const piece: Piece = { lines: 0, written: write(), ending, expiry: undefined };
    return piece;
  }

  #end(id: string): void {
    const piece = this.#pieces.get(id);
    this.#pieces.delete(id);
    piece?.expiry?.cancel();
    piece?.ending.abort(themisError('SHUTTING_DOWN', { message: 'the backup was abandoned' }));
  }
}
