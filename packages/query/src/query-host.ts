import { themisError, type QueryAdvice } from '@themisdb/protocol';
import {
  Cancellation,
  type Env,
  type Holder,
  type InFlightList,
  type Quota,
  type QueryIdentity,
  type Scheduler,
  type AccountOwner,
} from '@themisdb/base';
import type { Store, Transaction } from '@themisdb/storage';
import type { Statistics } from '@themisdb/planner';
import type { FinishedQuery, QueryRun, RunningQuery } from './contract/query-engine.ts';
import type { SpillFolder } from './exec/spill/spill-folder.ts';
import type { Prepared, PlanRequest } from './plan-cache.ts';
import type { CachedRun } from './results/cached-run.ts';
import type { ResultCache } from './results/result-cache.ts';
import type { Spool } from './exec/spill/spool.ts';

/** A request's options, validated and capped by the engine's limits. */
export interface QuerySettings {
  readonly env: Pick<Env, 'clock' | 'timers' | 'random'>;
  readonly scheduler: Scheduler;
  readonly name: QueryIdentity;
  readonly pool: Quota;
  readonly spill: SpillFolder | undefined;
  readonly holder: Holder | undefined;
  readonly owner: AccountOwner | undefined;
  readonly memoryLimit: number;
  readonly maxRuntimeMs: number;
  /** The server's limit starts again with each batch that a reading query delivers. A caller's own limit does not. */
  deadlineMs: number;
  readonly isDeadlineRenewed: boolean;
  readonly rowsMax: number;
  readonly batchSize: number;
  readonly batchRows: number;
  readonly failOnWarning: boolean;
  readonly maxWarningCount: number;
  readonly conflictRetriesMax: number;
}

/** Returns a cancellation for a query's waits for others, which aborts when the query times out. */
export function waitLimitOf({ env, deadlineMs, maxRuntimeMs }: QuerySettings): Cancellation {
  return new Cancellation().after(env.timers, deadlineMs - env.clock.monotonicMs(), () =>
    themisError('QUERY_TIMEOUT', {
      message: `The query timed out after ${maxRuntimeMs} ms, which includes any waits for other transactions.`,
      details: { maxRuntimeMs },
    }),
  );
}

/** A query in the list of the running ones. */
export interface ListedQuery extends Pick<QueryRun, 'id' | 'kill'> {
  describe(): RunningQuery;
}

/** The parts of an engine that all its queries share. */
export interface QueryHost {
  readonly store: Pick<Store, 'catalog' | 'isDiskThreatened'>;
  readonly running: InFlightList<ListedQuery>;
  readonly results: ResultCache;
  /** See `SharedSpools`. */
  readonly spools: ReadonlyMap<number, Spool>;
  readonly statistics: Statistics;
  /** See `PlanCache.advise`. */
  advise(prepared: Prepared, rowsRead: number): QueryAdvice[];
  /** Counts an execution. See `ProgramRun.declined`. */
  noteExecutor(declined: string | undefined): void;
  readonly onFinish: ((query: FinishedQuery) => void) | undefined;
  /** Returns the request's transaction, or else a new snapshot for the attempt with this number. */
  transactionOf(request: PlanRequest, attempt: number | undefined): Transaction;
  prepare(request: PlanRequest): Prepared;
}

export interface ActiveQueryDeps {
  readonly request: PlanRequest;
  readonly prepared: Prepared;
  readonly settings: QuerySettings;
  /** Set if the result cache was requested and the query is cacheable. */
  readonly cached: CachedRun | undefined;
  readonly planMs: number;
  /** The start time on the monotonic clock. */
  readonly startMs: number;
}

export function isProfiled({ prepared, request }: ActiveQueryDeps): boolean {
  return prepared.ast.mode === 'profile' || request.options?.profile === true;
}
