import { Coordinator, type CoordinatorOptions } from '@themisdb/coordinator';
import { equalArcs } from '@themisdb/sharding';
import type { Wal } from '@themisdb/wal';
import type { StoreContext } from '../log/context.ts';
import { openMachine, type OpenMachineOptions } from '../open.ts';
import type { ShardStore } from '../store.ts';
import { LocalLog } from './local-log.ts';

/** The coordinator of a database with one shard, which lets tests look inside that shard. */
export class OneShard extends Coordinator {
  readonly shard: ShardStore;
  readonly context: StoreContext;

  constructor(shard: ShardStore) {
    super(optionsFor(shard));
    this.shard = shard;
    this.context = shard.context;
  }

  /** Also closes the shard. */
  override async close(): Promise<void> {
    await Promise.all([super.close(), this.shard.close()]);
  }
}

/** Runs `work` through a temporary coordinator, and leaves the shard open. */
export async function withCoordinator<Result>(
  shard: ShardStore,
  work: (store: Coordinator) => Promise<Result>,
): Promise<Result> {
  const store = new Coordinator(optionsFor(shard));
  try {
    return await work(store);
  } finally {
    await store.close();
  }
}

function optionsFor(shard: ShardStore): CoordinatorOptions {
  return {
    env: shard.context.env,
    map: equalArcs(1),
    shards: new Map([[1, shard.participant]]),
    stores: new Map([[1, shard]]),
    // Some tests let months pass.
    recoveryEveryMs: 3_600_000,
  };
}

export interface OpenStoreOptions extends OpenMachineOptions {
  /** The caller opens the WAL, and closes it after the store. */
  readonly wal: Wal;
}

/** Opens one shard with an unreplicated log, and replays that log from the applied index. */
export async function openLocalShard(options: OpenStoreOptions): Promise<ShardStore> {
  const { env, wal, shard = 1 } = options;
  const { store, machine } = await openMachine(options);
  await LocalLog.start(env, wal, shard, machine);
  return store;
}

export async function openStore(options: OpenStoreOptions): Promise<OneShard> {
  return new OneShard(await openLocalShard(options));
}
