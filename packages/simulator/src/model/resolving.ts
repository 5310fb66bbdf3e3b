import type { Outcome } from '@themisdb/storage';
import { findApplied, form, preparedOf } from './shard-log.ts';
import {
  deposedOf,
  excluding,
  including,
  othersOf,
  withLeader,
  withRun,
  type Command,
  type Leader,
  type Model,
  type State,
  type Steps,
} from './state.ts';

/**
 * The background steps of the shards, which also run if a coordinator has died: applying the log,
 * expiring pending transactions, and resolving abandoned ones.
 */
export function* resolvingSteps(model: Model, state: State): Steps {
  for (const [shard, leader] of state.leaders.entries()) {
    yield* apply(state, shard);
    if (model.rules.expectationsRunOut) yield* runOut(model, state, shard);
    for (const prepare of preparedOf(leader, 'formed')) yield* end(model, state, shard, prepare);
  }
  for (const id of state.runs.keys()) yield* forget(model, state, id);
}

function* apply(state: State, shard: number): Steps {
  const { log, applied, expected } = state.leaders[shard]!;
  if (applied === log.length) return;
  const { type, id } = log[applied]!;
  const next = withLeader(state, shard, {
    applied: applied + 1,
    expected: type === 'decide' ? excluding(expected, id) : expected,
  });
  yield [`shard ${shard} applies "${type} T${id}"`, next];
}

function* runOut({ rules }: Model, state: State, shard: number): Steps {
  const { log, expected } = state.leaders[shard]!;
  for (const id of expected) {
    if (
      rules.expectsUntilApplied &&
      log.some((command) => command.type === 'decide' && command.id === id)
    )
      continue;
    yield [
      `shard ${shard} expects T${id} no more`,
      withLeader(state, shard, { expected: excluding(expected, id) }),
    ];
  }
}

function* end(model: Model, state: State, shard: number, { id, part }: Command): Steps {
  const { rules } = model;
  const { primaryShard, isAborted } = state.runs[id]!;
  if (isAborted)
    yield [`shard ${shard} aborts T${id}`, form(model, state, shard, { type: 'abort', id, part })];
  for (const leader of [
    state.leaders[primaryShard]!,
    ...(rules.provesOutcome ? [] : deposedOf(state, primaryShard)),
  ]) {
    const outcome = outcomeAt(model, leader, id);
    if (outcome.type === 'aborted' && !isAborted)
      yield [
        `shard ${primaryShard} says that T${id} is aborted`,
        withRun(state, id, { isAborted: true }),
      ];
    if (outcome.type !== 'committed') continue;
    const version = rules.finishesAtVersion ? Number(outcome.version) : undefined;
    const observed = rules.observesVersions ? Number(outcome.version) : 0;
    yield [
      `shard ${shard} finishes T${id}`,
      form(model, state, shard, { type: 'finish', id, part, version, observed }),
    ];
  }
}

function outcomeAt({ rules }: Model, leader: Leader, id: number): Outcome {
  const decision = leader.forgotten.includes(id) ? undefined : findApplied(leader, 'decide', id);
  return rules.outcomeOf({
    version: decision && BigInt(decision.version),
    isPending: leader.expected.includes(id),
  });
}

function* forget(model: Model, state: State, id: number): Steps {
  const { rules } = model;
  const run = state.runs[id]!;
  const primaryShard = state.leaders[run.primaryShard]!;
  if (outcomeAt(model, primaryShard, id).type !== 'committed') return;
  const confirms = (shard: number): boolean =>
    [state.leaders[shard]!, ...(rules.provesFinish ? [] : deposedOf(state, shard))].some((leader) =>
      preparedOf(leader, rules.confirmsFinishWhen).every((prepare) => prepare.id !== id),
    );
  const others = othersOf(run);
  if (others.length === 0 || !others.every(confirms)) return;
  const forgotten = including(primaryShard.forgotten, id);
  yield [
    `shard ${run.primaryShard} forgets T${id}`,
    withLeader(state, run.primaryShard, { forgotten }),
  ];
}
