import { merge, type Awaitable } from '@themisdb/base';
import type {
  ReadRequest,
  ReadResult,
  SchemaVersions,
  ShardSnapshot,
  ShardStore,
} from '@themisdb/storage';
import { asItIs, ShardClient, type ShardClientOptions } from './shard-client.ts';

/**
 * A shard as a session process sees it. Reads pin the state of the mirror, without a message or a clock. That state is
 * current, because the process catches up after every input, whether from a client or from the owner. All other calls go
 * to the owner.
 */
export class MirrorShard extends ShardClient {
  readonly #leadership: ShardClientOptions['leadership'];

  constructor(options: ShardClientOptions) {
    super(options);
    this.#leadership = options.leadership;
  }

  /** No other leader can take over, and the owner keeps the locks and the recent writes for as long as this process lives. */
  override get isAlone(): boolean {
    return true;
  }

  override read(request: ReadRequest): Awaitable<ReadResult> {
    return this.#participant.read(merge(request, { freshness: asItIs }));
  }

  override tryPin(schema: SchemaVersions): ShardSnapshot | undefined {
    return this.#participant.tryPin(schema);
  }

  override get remoteLeader(): undefined {
    return undefined;
  }

  override catchUp(): boolean {
    return false;
  }

  override pinOwn(): undefined {
    return undefined;
  }

  get #participant(): ShardStore['participant'] {
    return this.#leadership.replica.store.participant;
  }
}
