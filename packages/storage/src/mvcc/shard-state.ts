import type { Env } from '@themisdb/base';
import type { KvEngine } from '@themisdb/kv';
import type { CatalogView } from '../catalog/catalog.ts';
import type { StoreCipher } from '../contract/cipher.ts';
import type { CommitKind, DiskAdmission } from '../contract/disk-admission.ts';
import type { Timestamp } from '../contract/transaction.ts';
import type { Command } from '../format/command.ts';
import type { Counters } from '../format/counters.ts';
import type { KeySpace, TextRange } from '../format/keys.ts';
import type { Retained } from '../format/retained.ts';
import type { HybridClock } from '../format/timestamp.ts';
import type { ColumnCache } from './columns/column-cache.ts';
import type { ReadViews } from './read-views.ts';
import type { RecentWrites, Written } from './recent-writes.ts';
import type { Pace } from '../contract/command-log.ts';

/** A commit that is queued in the pipeline. */
export interface Proposal {
  /**
   * Validates the commit against all earlier commits and builds its command. Called once. Throwing
   * rejects the commit without effect.
   */
  build(timestamp: Timestamp): BuiltCommand;
  /** The approximate size of the command in bytes. */
  readonly sizeHint: number;
  /** Default: `batched`. */
  readonly pace?: Pace | undefined;
  /** Absent for commands that `DiskAdmission` must not refuse. */
  readonly kind?: () => CommitKind;
}

export interface BuiltCommand {
  readonly command: Command;
  /** The keys that the command writes; later commits are validated against them. */
  readonly written: readonly Written[];
  readonly ranges?: readonly TextRange[];
  /** Reverts the changes that `build` made to memory, if the command does not reach the log. */
  undo?(): void;
  /** The catalog from this command on. */
  readonly catalog?: CatalogView | undefined;
  /** The version of the writes, if it differs from the command's timestamp. */
  readonly version?: Timestamp | undefined;
  /** The change in the number of entities, by collection, for reads across shards. */
  readonly counts?: ReadonlyMap<number, number> | undefined;
  /** Called when the effect is visible, before the commit resolves. */
  applied?(position: CommitPosition): void;
}

export interface CommitPosition {
  readonly index: number;
  readonly timestamp: Timestamp;
}

/** Follows the commands of a leader. Its methods run in the commit path, so they must be quick. */
export interface CommandObserver {
  applied(commands: readonly { readonly built: BuiltCommand }[]): void;
  /** Called instead of `applied` if the ownership has changed, or another leader has built some of the commands. */
  clear(): void;
}

/** The commit pipeline of a shard, as the layers below the log use it. See `CommitPipeline`. */
export interface Proposer {
  /** Whether a transaction that may have read a follower has tried to commit. */
  hasRemoteWriters: boolean;
  observer: CommandObserver | undefined;
  readonly isLeading: boolean;
  /** The catalog after the last command that was built, whether or not it is applied. */
  readonly catalog: CatalogView;
  /** Resolves when the command is committed and applied. */
  submit(proposal: Proposal): Promise<CommitPosition>;
  /** Proposes the queued lazy commands without further delay. */
  hurry(): void;
  /** Resolves when all commands up to `timestamp` are applied; undefined if they already are. */
  visibleUpTo(timestamp: Timestamp): Promise<void> | undefined;
  /** @throws STORE_FAILED */
  mustBeAlive(): void;
  /** @throws NOT_LEADER, STORE_FAILED, SHUTTING_DOWN */
  mustLead(): void;
  /** Stops the shard after an error that may have left memory and disk inconsistent. */
  fail(cause: unknown): void;
}

/** The versioned data of one open shard, and the pipeline that changes it. */
export interface ShardState {
  readonly env: Env;
  readonly engine: KvEngine;
  readonly keys: KeySpace;
  readonly clock: HybridClock;
  readonly cipher: StoreCipher;

  readonly views: ReadViews;
  readonly recent: RecentWrites;
  readonly columns: ColumnCache;
  readonly counters: Counters;
  readonly retention: Retention;
  readonly diskAdmission?: DiskAdmission | undefined;
  /** The extent of garbage collection so far, as of the last applied command. */
  readonly retained: { current: Retained };
  readonly pipeline: Proposer;
}

/** The retention periods of old versions, changes and idempotency records. */
export interface Retention {
  readonly historyMs: number;
  /** Returns the current size limit for the shard's old versions. Default: no limit. */
  readonly historyBytesMax?: (() => number) | undefined;
  readonly changesMs: number;
  /** The maximum length of the change log, in log entries. */
  readonly changesMax: number;
  readonly idempotencyMs: number;
}

export const defaultRetention: Retention = {
  historyMs: 24 * 60 * 60 * 1000,
  changesMs: 24 * 60 * 60 * 1000,
  changesMax: 10_000_000,
  idempotencyMs: 24 * 60 * 60 * 1000,
};
