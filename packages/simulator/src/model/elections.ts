import { refused } from './committing.ts';
import {
  deposedOf,
  excluding,
  withLeader,
  withRun,
  type Model,
  type State,
  type Steps,
} from './state.ts';

/**
 * Elects a new leader for a shard. The new leader may keep any prefix of the uncommitted log. To cover the
 * worst case, its clock is set as low as the protocol allows.
 */
export function* electionSteps(model: Model, state: State): Steps {
  if (state.deposed.length === model.elections) return;
  for (const [shard, leader] of state.leaders.entries()) {
    const lost = {
      ...failRequests(model, state, shard),
      deposed: [...state.deposed, { shard, leader }],
    };
    // A former leader may be elected again.
    const expected = model.rules.expectationsEndWithTerm
      ? []
      : (deposedOf(state, shard).at(-1)?.expected ?? []);
    for (let applied = leader.applied; applied <= leader.log.length; applied++) {
      const log = leader.log.slice(0, applied);
      const clock = Math.max(leader.readLimit, log.at(-1)?.timestamp ?? 0);
      yield [
        `shard ${shard} gets a new leader, which has ${applied} of ${leader.log.length} commands`,
        withLeader(lost, shard, { log, applied, clock, expected }),
      ];
    }
  }
}

/** Fails in-flight requests: reads are retried on the next leader, and commands get an unknown outcome. */
function failRequests({ rules }: Model, state: State, shard: number): State {
  const { log, applied } = state.leaders[shard]!;
  let next = state;
  for (const [id, { phase, asked, views }] of state.runs.entries())
    if (phase === 'open' && views[shard] === null)
      next = withRun(next, id, { asked: excluding(asked, shard) });
  for (const { type, id } of log.slice(applied))
    if (type === 'prepare' || (type === 'decide' && rules.takesUnknownForRefused))
      next = refused(next, id);
  return next;
}
