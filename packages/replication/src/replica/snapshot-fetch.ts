import { hasCode, utf8Decode } from '@themisdb/base';
import type { Message, Snapshot } from '@themisdb/raft';
import type { ReplicaContext } from './context.ts';
import { IncomingSnapshot } from '../snapshots/incoming-snapshot.ts';

/** A download. An interrupted one is kept so that it can be resumed. */
interface Incoming {
  readonly id: string;
  readonly snapshot: IncomingSnapshot;
  readonly stop: AbortController;
  state: 'fetching' | 'broken' | 'fetched';
  /** The duration of the download so far, and the part of it in which this node checked and wrote chunks. */
  totalMs: number;
  busyMs: number;
}

/** Copying a chunk into the engine takes about this many times as long as storing it. */
const copyCost = 0.5;

/**
 * Downloads the snapshot that a leader announces, before the core sees the announcement. A newer
 * announcement cancels the current download.
 */
export class SnapshotFetch {
  readonly #context: Pick<ReplicaContext, 'env' | 'machine' | 'shard' | 'transport' | 'step'>;
  #incoming: Incoming | undefined;
  /** The index of the last snapshot, if its download has ended at damage in the sender's files. */
  #blockedIndex = 0;
  #isInstalling = false;
  #installedBytes = 0;
  #isClosed = false;

  constructor(context: Pick<ReplicaContext, 'env' | 'machine' | 'shard' | 'transport' | 'step'>) {
    this.#context = context;
  }

  /** Whether this replica needs a snapshot that its sender cannot read. */
  get isBlocked(): boolean {
    return this.#context.machine.applied.index < this.#blockedIndex;
  }

  /** See `Replica.receivedShare`. */
  get receivedShare(): number | undefined {
    if (this.#incoming === undefined) return undefined;
    const { snapshot, totalMs, busyMs } = this.#incoming;
    const installMs = copyCost * snapshot.copiedShare * busyMs;
    const weight = totalMs === 0 ? 1 : totalMs / (totalMs + installMs);
    return (
      weight * snapshot.share +
      (1 - weight) * Math.min(1, this.#installedBytes / Math.max(1, snapshot.bytes))
    );
  }

  /**
   * Handles an announcement from node `from`. The core receives `message` once the download is complete.
   */
  take(from: number, message: Message, snapshot: Snapshot): void {
    const { env, machine, shard, transport } = this.#context;
    // Ignore announcements during an installation. The leader is notified when it finishes, and may
    // then find another snapshot unnecessary.
    if (this.#isInstalling) return;
    const id = utf8Decode(snapshot.data!);
    const previous = this.#incoming;
    if (previous?.id === id && previous.state === 'fetching') return;
    if (previous?.id === id && previous.state === 'fetched') {
      this.#deliverToCore(message);
      return;
    }
    previous?.stop.abort();
    const stop = new AbortController();
    const incoming =
      previous?.id === id ? previous.snapshot : new IncomingSnapshot(env, { shard, id }, machine);
    const current: Incoming = {
      id,
      snapshot: incoming,
      stop,
      state: 'fetching',
      totalMs: 0,
      busyMs: 0,
    };
    this.#incoming = current;
    env.log.write('info', 'fetching a snapshot', { shard, from, ...snapshot.metadata });
    incoming
      .fetch(
        {
          fetchSnapshot: (...request) => this.#timed(transport.fetchSnapshot(...request), current),
        },
        from,
        stop.signal,
      )
      .then(() => {
        if (this.#incoming !== current || this.#isClosed) return undefined;
        current.state = 'fetched';
        this.#blockedIndex = 0;
        this.#deliverToCore(message);
        return undefined;
      })
      .catch((error: unknown) => {
        if (this.#isClosed || this.#incoming !== current) return;
        env.log.write('warn', 'a snapshot could not be fetched', { from, error: String(error) });
        current.state = 'broken';
        this.#blockedIndex = hasCode(error, 'DATA_CORRUPT') ? snapshot.metadata.index : 0;
      });
  }

  /**
   * Runs an installation. `run` receives the file of any other snapshot being downloaded, which it must
   * keep, and a function to which it reports the bytes installed so far.
   */
  async installing(
    id: string,
    run: (keep: string | undefined, onProgress: (bytes: number) => void) => Promise<void>,
  ): Promise<void> {
    this.#isInstalling = true;
    try {
      const next = this.#incoming?.id === id ? undefined : this.#incoming;
      await run(next?.snapshot.file, (bytes) => (this.#installedBytes = bytes));
      if (this.#incoming?.id === id) this.#incoming = undefined;
    } finally {
      this.#isInstalling = false;
      this.#installedBytes = 0;
    }
  }

  /** Cancels the current download, which was meant for a replica that this node no longer holds. */
  giveUp(): void {
    this.#incoming?.stop.abort();
    this.#incoming = undefined;
  }

  close(): void {
    this.#isClosed = true;
    this.#incoming?.stop.abort();
  }

  async *#timed(chunks: AsyncIterable<Uint8Array>, incoming: Incoming): AsyncIterable<Uint8Array> {
    const { clock } = this.#context.env;
    const startMs = clock.monotonicMs();
    for await (const chunk of chunks) {
      const arrivedMs = clock.monotonicMs();
      yield chunk;
      incoming.busyMs += clock.monotonicMs() - arrivedMs;
      incoming.totalMs = clock.monotonicMs() - startMs;
    }
  }

  #deliverToCore(message: Message): void {
    this.#context.step((core) => void core.step(message));
  }
}
