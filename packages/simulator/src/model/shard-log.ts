import {
  catalogKey,
  initialValue,
  withLeader,
  type Command,
  type Leader,
  type Model,
  type Part,
  type Scene,
  type State,
  type View,
} from './state.ts';

// All that a shard knows follows from its log.

export function appliedOf({ log, applied }: Leader): readonly Command[] {
  return applied === log.length ? log : log.slice(0, applied);
}

export function lastStamp({ log, applied }: Leader): number {
  return applied === 0 ? 0 : log[applied - 1]!.stamp;
}

export function findApplied(
  leader: Leader,
  type: Command['type'],
  id: number,
): Command | undefined {
  return leader.log.find((each, n) => n < leader.applied && each.type === type && each.id === id);
}

export function hasEffect({ type }: Command): boolean {
  return type === 'decide' || type === 'finish';
}

/** What is prepared, until its end is formed or until that is applied. */
export function preparedOf(leader: Leader, until: 'formed' | 'applied'): Command[] {
  const ends = until === 'formed' ? leader.log : appliedOf(leader);
  return leader.log.filter(
    ({ type, id }) =>
      type === 'prepare' && !ends.some((end) => end.id === id && end.type !== 'prepare'),
  );
}

export function isQuiet(leader: Leader): boolean {
  return leader.applied === leader.log.length && preparedOf(leader, 'applied').length === 0;
}

/** What the commands have made of a shard up to a moment. */
export function viewOf(
  scene: Scene,
  shard: number,
  commands: readonly Command[],
  moment: number = Infinity,
): View {
  let owned = scene.shards[shard]!;
  const values: Record<string, number | null> = {};
  for (const key of owned + catalogKey) values[key] = firstValue(scene, key);
  for (const command of commands) {
    if (!hasEffect(command) || command.version > moment) continue;
    Object.assign(values, command.part.writes);
    owned = command.part.transfer?.after ?? owned;
  }
  return { since: commands.filter(({ stamp }) => stamp <= moment).length, owned, values };
}

export function firstValue({ unborn = '' }: Scene, key: string): number | null {
  return unborn.includes(key) ? null : initialValue;
}

/** Whether the leader takes a part, to prepare or to decide it. */
export function isValid({ scene, rules }: Model, state: State, shard: number, part: Part): boolean {
  const leader = state.leaders[shard]!;
  const { owned } = viewOf(scene, shard, rules.buildsOnFormed ? leader.log : appliedOf(leader));
  if (part.transfer !== undefined && !rules.ownsStill(part.transfer.before, owned)) return false;
  const wanted = {
    writesInto: (keys: string) => overlap(part.locks, keys),
    touches: (keys: string) => overlap(part.locks + part.reads, keys),
  };
  const isLocked = preparedOf(leader, 'formed').some(({ part: { locks, reads } }) =>
    rules.isLockedOut(wanted, { written: locks, touched: locks + reads }),
  );
  const isOutdated = leader.log
    .slice(part.since)
    .filter((later) => hasEffect(later) && (rules.transfersCountAsWrites || !later.part.transfer))
    .some((later) => overlap(later.part.locks, part.reads));
  return !isLocked && !isOutdated;
}

function overlap(some: string, others: string): boolean {
  return some.split('').some((key) => others.includes(key));
}

/** The leader stamps a command, above what its clock has `observed`, and appends it. */
export function form(
  { rules }: Model,
  state: State,
  shard: number,
  command: Pick<Command, 'type' | 'id' | 'part'> & {
    readonly observed?: number;
    readonly version?: number | undefined;
  },
): State {
  const { type, id, part, observed = 0, version } = command;
  const { log, clock } = state.leaders[shard]!;
  const stamp = rules.nextStamp(Math.max(clock, observed), shard);
  return withLeader(state, shard, {
    clock: stamp,
    log: [...log, { type, id, stamp, version: version ?? stamp, part }],
  });
}

/** Undefined unless the transaction is committed. */
export function versionOf(state: State, id: number): number | undefined {
  return findApplied(state.leaders[state.runs[id]!.decider]!, 'decide', id)?.version;
}
