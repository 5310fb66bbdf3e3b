import {
  catalogKey,
  initialValue,
  withLeader,
  type Command,
  type Leader,
  type Model,
  type WriteSet,
  type Scene,
  type State,
  type ReadView,
} from './state.ts';

// A shard's state is derived entirely from its log.

export function appliedOf({ log, applied }: Leader): readonly Command[] {
  return applied === log.length ? log : log.slice(0, applied);
}

export function lastStamp({ log, applied }: Leader): number {
  return applied === 0 ? 0 : log[applied - 1]!.timestamp;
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

/**
 * Returns the transactions that are still prepared, because their commit or abort command has not been
 * proposed (`formed`) or applied (`applied`) yet, depending on `until`.
 */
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

/** Returns the state of a shard as of a read timestamp. */
export function viewOf(
  scene: Scene,
  shard: number,
  commands: readonly Command[],
  readTimestamp: number = Infinity,
): ReadView {
  let owned = scene.shards[shard]!;
  const values: Record<string, number | null> = {};
  for (const key of owned + catalogKey) values[key] = firstValue(scene, key);
  for (const command of commands) {
    if (!hasEffect(command) || command.version > readTimestamp) continue;
    Object.assign(values, command.part.writes);
    owned = command.part.transfer?.after ?? owned;
  }
  return {
    since: commands.filter(({ timestamp }) => timestamp <= readTimestamp).length,
    owned,
    values,
  };
}

export function firstValue({ unborn = '' }: Scene, key: string): number | null {
  return unborn.includes(key) ? null : initialValue;
}

/** Whether a write set passes the leader's validation for a prepare or a decision. */
export function isValid(
  { scene, rules }: Model,
  state: State,
  shard: number,
  part: WriteSet,
): boolean {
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

export function overlap(some: string, others: string): boolean {
  return some.split('').some((key) => others.includes(key));
}

/**
 * Records a shard's promise that neither this leader nor a later one will commit at or below
 * `timestamp`.
 */
export function promise({ rules }: Model, state: State, shard: number, timestamp: number): State {
  const leader = state.leaders[shard]!;
  return withLeader(state, shard, {
    clock: rules.observesReadTimestamps ? Math.max(leader.clock, timestamp) : leader.clock,
    readLimit: rules.isBeyondReadLimit(timestamp, leader) ? timestamp : leader.readLimit,
  });
}

/** Appends a command with a timestamp above everything that the leader's clock has `observed`. */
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
  const timestamp = rules.nextTimestamp(Math.max(clock, observed), shard);
  return withLeader(state, shard, {
    clock: timestamp,
    log: [...log, { type, id, timestamp, version: version ?? timestamp, part }],
  });
}

/** Returns the commit version of a transaction, or undefined if it has not committed. */
export function versionOf(state: State, id: number): number | undefined {
  return findApplied(state.leaders[state.runs[id]!.primaryShard]!, 'decide', id)?.version;
}
