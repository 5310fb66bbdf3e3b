import type { ParticipantContext } from '../participant/context.ts';
import type { CommitPipeline } from './pipeline.ts';

/** All parts of one open shard. */
export interface StoreContext extends ParticipantContext {
  readonly pipeline: CommitPipeline;
}
