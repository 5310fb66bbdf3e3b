// A backup that the cluster writes to its own target. The leader of shard 1 runs it. A full backup has these
// steps:
//
// 1. Open a snapshot of all shards, have their leaders open the same one, and store its header.
// 2. Ask the leader of each shard to store that shard's records and indexes as run files. The nodes work in
//    parallel, each on one shard at a time. If a node fails, its piece is written by this node instead.
// 3. Store the time series points from the snapshot.
// 4. Store the manifest. This is the commit point.
//
// The pieces are defined by ranges of the hash ring that together cover it, so they are complete even if ranges
// move during the backup. If this node crashes, the next leader starts the backup again. An incremental backup
// reads the merged change feed on this node, and is a single file.

import type { OpenDatabase } from '@themisdb/database';
import { Cancellation, hasCode, isThemisError, Serial, type Log } from '@themisdb/base';
import type { Cluster } from '@themisdb/cluster';
import { shardName, type TokenRange } from '@themisdb/sharding';
import type { BackupWriter } from '../repository/backup-writer.ts';
import type { WrittenFile } from '../repository/files.ts';
import type { BackupFile, Manifest } from '../repository/manifest.ts';
import type { BackupRepository } from '../repository/repository.ts';
import type { PieceProgress, PieceRequest, SnapshotRequest } from './shard-pieces.ts';
import { BackupSnapshot, documentsAsOf } from '../snapshot/backup.ts';

export interface BackupDeps {
  readonly database: OpenDatabase;
  readonly cluster: Pick<Cluster, 'nodes' | 'shards'>;
  readonly repository: BackupRepository;
  readonly source: string;
  readonly log: Log;
  readonly signal: AbortSignal;
  readonly onProgress?: ((done: number, total: number) => void) | undefined;
}

const callMsMax = 15_000;

/**
 * Continues the newest chain. Returns undefined if a full backup is needed instead.
 * @throws INVALID_FIELD if the chain has changes that this cluster has never had, or has lost.
 */
export async function takeIncremental({
  database,
  repository,
  source,
  signal,
}: BackupDeps): Promise<Manifest | undefined> {
  const previous = await repository.lastOf({ source });
  if (previous === undefined) return undefined;
  let snapshot: BackupSnapshot | undefined;
  try {
    snapshot = await BackupSnapshot.open(database, { after: previous.to });
    const writer = await repository.begin(snapshot.head, previous, source);
    const written = await writer.write('changes', snapshot.whole(), { signal });
    return await writer.commit(snapshot.head, [written], { source });
  } catch (error) {
    if (hasCode(error, 'CHANGES_TRIMMED')) return undefined;
    throw error;
  } finally {
    snapshot?.close();
  }
}

/**
 * Takes a full backup, which begins a new chain.
 *
 * @param beforeCommit Called after the snapshot, while the previous chain can still be continued. It returns
 * the source, which that attempt can change.
 */
export async function takeFull(
  deps: BackupDeps,
  beforeCommit: () => Promise<string>,
): Promise<Manifest> {
  const { database, repository } = deps;
  const snapshot = await BackupSnapshot.open(database, {});
  const cancellation = new Cancellation().follow(deps.signal);
  const { nodes, shards } = deps.cluster;
  const { map, shards: available } = snapshot.scope;
  // Another node can open the same snapshot only if all shards respond.
  const isShared = available.length === map.shards.length;
  const leaders = new Map(
    available.map((shard) => [
      shard,
      (isShared ? shards.get(shard)?.leader : undefined) ?? nodes.nodeId,
    ]),
  );
  const tellLeaders = (what: SnapshotRequest['snapshot']): Promise<unknown> => {
    const asked = {
      report: 'backupPiece',
      piece: { version: snapshot.head.version, snapshot: what },
    };
    const others = [...new Set(leaders.values())].filter((node) => node !== nodes.nodeId);
    return Promise.allSettled(others.map((node) => nodes.reportAt(node, asked, callMsMax)));
  };
  try {
    await tellLeaders('open');
    const writer = await repository.begin(snapshot.head, undefined, deps.source);
    const files = await new FullBackup(deps, { snapshot, writer, cancellation, leaders })
      .write()
      .catch(async (error: unknown) => {
        deps.log.write('info', 'a chain of backups is removed', {
          target: repository.target.description,
          chain: writer.chain,
          reason: 'its full backup has failed',
        });
        await repository.target.removeFolder(writer.chain).catch(() => undefined);
        throw error;
      });
    return await writer.commit(snapshot.head, files, { source: await beforeCommit() });
  } finally {
    cancellation.end();
    // A leader that misses this closes its snapshot when it has been idle.
    tellLeaders('close').catch(() => undefined);
    snapshot.close();
  }
}

interface FullBackupParts {
  readonly snapshot: BackupSnapshot;
  readonly writer: BackupWriter;
  readonly cancellation: Cancellation;
  /** The node that led each shard when the snapshot was opened. */
  readonly leaders: ReadonlyMap<number, number>;
}

class FullBackup {
  readonly #deps: BackupDeps;
  readonly #parts: FullBackupParts;
  readonly #queues = new Map<number, Serial>();
  readonly #records = new Map<number, number>();
  readonly #total: number;
  #isLinkable: boolean;

  constructor(deps: BackupDeps, parts: FullBackupParts) {
    this.#deps = deps;
    this.#parts = parts;
    // The entries of a global index need not be on the shard of their row.
    this.#isLinkable = parts.snapshot.head.omitted === undefined;
    this.#total = parts.snapshot.head.collections.reduce((sum, { count }) => sum + count, 0);
  }

  async write(): Promise<WrittenFile[]> {
    const { snapshot, writer, cancellation } = this.#parts;
    const { signal } = cancellation;
    const header = await writer.write('catalog', snapshot.header(true));
    const { map, shards } = snapshot.scope;
    const pieces = [
      this.#on(this.#ownId, () => writer.write('points', snapshot.points(), { signal })),
      ...shards.map((shard) => this.#writeShard(shard, map.rangesOf(shard), header.file)),
    ];
    // Stop all pieces at the first failure, and wait until they have released the snapshot.
    await Promise.all(
      pieces.map((piece) => piece.catch((error: unknown) => cancellation.abort(error))),
    );
    signal.throwIfAborted();
    const first = this.#isLinkable ? header : await writer.write('catalog', snapshot.header(false));
    return [first, ...(await Promise.all(pieces))];
  }

  get #ownId(): number {
    return this.#deps.cluster.nodes.nodeId;
  }

  #on(node: number, write: () => Promise<WrittenFile>): Promise<WrittenFile> {
    if (!this.#queues.has(node)) this.#queues.set(node, new Serial());
    return this.#queues.get(node)!.run(() => {
      this.#parts.cancellation.signal.throwIfAborted();
      return write();
    });
  }

  async #writeShard(
    shard: number,
    ranges: readonly TokenRange[],
    header: BackupFile,
  ): Promise<WrittenFile> {
    const { log } = this.#deps;
    const { snapshot, writer, cancellation } = this.#parts;
    const node = this.#parts.leaders.get(shard)!;
    if (node !== this.#ownId) {
      const request: PieceRequest = {
        header,
        encryption: writer.encryption,
        shard,
        version: snapshot.head.version,
        collectionIds: snapshot.collectionIds,
        ringRanges: ranges.map(({ start, end }) => [String(start), String(end)]),
      };
      try {
        return await this.#on(node, () => this.#writeAt(node, request));
      } catch (error) {
        if (!isThemisError(error) || cancellation.aborted) throw error;
        const facts = { node, shard, reason: error.message };
        log.write('warn', 'a node could not back up its shard, so this node does', facts);
      }
    }
    return this.#on(this.#ownId, () => this.#writeHere(shard, ranges));
  }

  async #writeAt(node: number, piece: PieceRequest): Promise<WrittenFile> {
    const { nodes } = this.#deps.cluster;
    for (;;) {
      this.#parts.cancellation.signal.throwIfAborted();
      const asked = { report: 'backupPiece', piece };
      const { records, written } = (await nodes.reportAt(node, asked, callMsMax)) as PieceProgress;
      this.#report(piece.shard, records);
      if (written !== undefined) return written;
    }
  }

  async #writeHere(shard: number, ringRanges: readonly TokenRange[]): Promise<WrittenFile> {
    const { snapshot, writer, cancellation } = this.#parts;
    const { signal } = cancellation;
    let count = 0;
    const onRecords = (more: number): void => this.#report(shard, (count += more));
    try {
      return await writer.write(shardName(shard), snapshot.runs(ringRanges, onRecords), {
        signal,
        hasRuns: true,
      });
    } catch (error) {
      // A shard loses its part of the snapshot when its leader changes, but its history has the same documents.
      if (!hasCode(error, 'WRITE_CONFLICT', 'NO_LEADER')) throw error;
      const { head, collectionIds } = snapshot;
      [this.#isLinkable, count] = [false, 0];
      return writer.write(
        shardName(shard),
        documentsAsOf(
          this.#deps.database,
          { version: head.version, collectionIds, ringRanges },
          snapshot.homes,
        ),
        { signal, onLines: onRecords },
      );
    }
  }

  #report(shard: number, records: number): void {
    this.#records.set(shard, records);
    const done = [...this.#records.values()].reduce((sum, count) => sum + count);
    this.#deps.onProgress?.(Math.min(done, this.#total), this.#total);
  }
}
