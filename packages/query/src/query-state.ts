import { assert } from '@themisdb/base';
import type { QueryRun } from './contract/query-engine.ts';

export type QueryState =
  /** The query notices a kill at its next periodic check. */
  | 'computing'
  /** It has been killed while it was computing, and has not noticed yet. */
  | 'cancelling'
  /** It waits for its consumer and makes no checks, so a kill ends it directly. */
  | 'idle'
  /** An attempt of a write, until its transaction ends. A kill keeps its results, because the commit may be under way. */
  | 'uncommitted'
  | 'cancelling uncommitted'
  /** The consumer can still read the results. */
  | 'committed'
  | 'finished'
  | 'failed'
  | 'killed';

export type QueryEvent =
  /** The query has results for its consumer. */
  | 'pause'
  /** The consumer asks for a batch. */
  | 'resume'
  | 'kill'
  /** The consumer has read all results, or has closed the query. */
  | 'finish'
  | 'fail'
  /** The transaction of an attempt has ended in this way. */
  | 'commit'
  | 'rollback';

/**
 * The state of a query after each event. An event that is missing must not occur.
 *
 * Invariant: no state after a `commit` leads to `killed`, so QUERY_KILLED always means that nothing was committed.
 */
// prettier-ignore
const transitions: Readonly<Record<QueryState, Partial<Record<QueryEvent, QueryState>>>> = {
  'computing':              { pause: 'idle',                   resume: 'computing',              kill: 'cancelling',             finish: 'finished', fail: 'failed' },
  'cancelling':             { pause: 'killed',                 resume: 'cancelling',             kill: 'cancelling',             finish: 'finished', fail: 'killed' },
  'idle':                   { pause: 'idle',                   resume: 'computing',              kill: 'killed',                 finish: 'finished', fail: 'failed' },
  'uncommitted':            { pause: 'uncommitted',            resume: 'uncommitted',            kill: 'cancelling uncommitted', finish: 'finished', fail: 'failed',   commit: 'committed', rollback: 'failed' },
  'cancelling uncommitted': { pause: 'cancelling uncommitted', resume: 'cancelling uncommitted', kill: 'cancelling uncommitted', finish: 'finished', fail: 'failed',   commit: 'committed', rollback: 'failed' },
  'committed':              { pause: 'committed',              resume: 'committed',              kill: 'committed',              finish: 'finished', fail: 'failed',                        rollback: 'failed' },
  'finished':               { pause: 'finished',               resume: 'finished',               kill: 'finished',               finish: 'finished', fail: 'finished', commit: 'finished',  rollback: 'failed' },
  'failed':                 { pause: 'failed',                 resume: 'failed',                 kill: 'failed',                 finish: 'failed',   fail: 'failed',   commit: 'failed',    rollback: 'failed' },
  'killed':                 { pause: 'killed',                 resume: 'killed',                 kill: 'killed',                 finish: 'killed',   fail: 'killed' },
};

export function stateAfter(state: QueryState, event: QueryEvent): QueryState {
  const next = transitions[state][event];
  assert(next !== undefined, 'the state of the query allows the event');
  return next;
}

export function isKilled(state: QueryState): boolean {
  return state === 'cancelling' || state === 'cancelling uncommitted' || state === 'killed';
}

/** The state as the consumer of the query sees it. */
export function publicState(state: QueryState): QueryRun['state'] {
  if (state === 'finished') return state;
  return state === 'failed' || state === 'killed' ? 'failed' : 'running';
}
