import type { CatalogHistory } from '../catalog/catalog-history.ts';
import type { StoredIds } from '../catalog/stored-ids.ts';
import type { OwnedRanges } from '../contract/shard.ts';
import type { ShardContext } from '../commit/context.ts';
import type { CommitPosition, Proposal, Proposer } from '../mvcc/shard-state.ts';
import type { LockTable } from './lock-table.ts';
import type { PreparedTransactions } from './prepared-transactions.ts';
import type { RecentStates } from './recent-states.ts';
import type { ShardSplits } from './splits.ts';
import type { StagingAreas } from './staging-areas.ts';

/** The parts of one open shard that its side of two-phase commit needs. */
export interface ParticipantContext extends ShardContext {
  readonly pipeline: PausableProposer;
  readonly prepared: PreparedTransactions;
  readonly locks: LockTable;
  readonly catalogs: CatalogHistory;
  readonly ids: StoredIds;
  readonly recentStates: RecentStates;
  readonly staging: StagingAreas;
  readonly splits: ShardSplits;
  /** The ring ranges that the shard owns until a change of ownership is logged. */
  readonly initialRanges: OwnedRanges;
}

/** The commit pipeline, as a planned change of leader uses it. See `CommitPipeline`. */
interface PausableProposer extends Proposer {
  /** Whether this replica leads, and has not paused. */
  readonly isServing: boolean;
  readonly applied: CommitPosition;
  received: Uint8Array | undefined;
  pause(): void;
  lead(): void;
  idle(): Promise<void>;
  submitPaused(proposal: Proposal): Promise<CommitPosition>;
}
