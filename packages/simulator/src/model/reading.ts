import {
  appliedOf,
  isQuiet,
  lastStamp,
  overlap,
  preparedOf,
  promise,
  versionOf,
  viewOf,
} from './shard-log.ts';
import {
  deposedOf,
  including,
  initialValue,
  withRun,
  type ClientProgram,
  type Leader,
  type Model,
  type ReadView,
  type State,
  type Steps,
} from './state.ts';

// How a program obtains its read views. Models `DistributedView` and `SnapshotProvider`, and `read`, `latest` and
// `open` of `Participant`.

export function* readingSteps(model: Model, state: State, id: number): Steps {
  const { phase, views } = state.runs[id]!;
  if (phase === 'idle') yield* begin(model, state, id);
  for (const shard of views.keys()) {
    if (phase === 'latest') yield* askLatest(model, state, { id, shard });
    if (views[shard] !== null) continue;
    if (phase === 'pinning') yield* pin(model, state, { id, shard });
    if (phase !== 'open') continue;
    yield* open(model, state, { id, shard });
    yield* openAtDeposed(model, state, { id, shard });
  }
}

interface Request {
  readonly id: number;
  readonly shard: number;
}

function* begin({ scene }: Model, state: State, id: number): Steps {
  const program = scene.programs[id]!;
  const viewNow = (shard: number): ReadView =>
    viewOf(scene, shard, appliedOf(state.leaders[shard]!));
  if (program.type === 'schema') yield [`T${id} begins`, withRun(state, id, { phase: 'read' })];
  else if (program.type === 'move') {
    // The mover has no common read timestamp: it reads the source first, then the target.
    const { views } = state.runs[id]!;
    const shard = views[program.from] === null ? program.from : program.to;
    const view = viewNow(shard);
    if (shard === program.from && !view.owned.includes(program.entity)) return;
    const phase = shard === program.to ? 'read' : 'idle';
    yield [
      `T${id} reads shard ${shard}`,
      withRun(state, id, { phase, views: views.with(shard, view) }),
    ];
  } else if (program.reading === 'snapshot') {
    const floor = Math.max(...state.runs.map((_, other) => versionOf(state, other) ?? 0));
    for (const readTimestamp of program.atLeast ?? [0])
      yield [
        `T${id} asks for a snapshot at or above ${readTimestamp}`,
        withRun(state, id, { phase: 'latest', floor, readTimestamp }),
      ];
  } else if (program.reading === 'points') {
    const versions = scene.programs.map((other, n) =>
      other.type === 'client' && overlap(other.writes, program.reads)
        ? (versionOf(state, n) ?? 0)
        : 0,
    );
    yield [`T${id} begins`, withRun(state, id, { phase: 'pinning', floor: Math.max(...versions) })];
  } else if (state.leaders.every(isQuiet)) {
    const readTimestamp = Math.max(...state.leaders.map(lastStamp));
    const views = state.leaders.map((_, shard) => viewNow(shard));
    const leaders = state.leaders.map((leader) => {
      return {
        ...leader,
        clock: Math.max(leader.clock, readTimestamp),
        readLimit: Math.max(leader.readLimit, readTimestamp),
      };
    });
    yield [
      `T${id} reads at ${readTimestamp}`,
      withRun({ ...state, leaders }, id, { phase: 'read', readTimestamp, views }),
    ];
  }
}

function* askLatest({ rules }: Model, state: State, { id, shard }: Request): Steps {
  const run = state.runs[id]!;
  if (run.asked.includes(shard)) return;
  const asked = including(run.asked, shard);
  const progress =
    asked.length < state.leaders.length ? { asked } : ({ phase: 'open', asked: [] } as const);
  for (const leader of [
    state.leaders[shard]!,
    ...(rules.provesLatest ? [] : deposedOf(state, shard)),
  ]) {
    const readTimestamp = Math.max(run.readTimestamp, lastStamp(leader));
    yield [
      `T${id} hears that shard ${shard} is at ${lastStamp(leader)}`,
      withRun(state, id, { ...progress, readTimestamp }),
    ];
  }
}

function* open(model: Model, state: State, { id, shard }: Request): Steps {
  const { readTimestamp, asked } = state.runs[id]!;
  if (asked.includes(shard))
    return yield* serve(model, state, { id, shard }, state.leaders[shard]!);
  yield [
    `shard ${shard} is asked for the read timestamp of T${id}`,
    withRun(promise(model, state, shard, readTimestamp), id, { asked: including(asked, shard) }),
  ];
}

/**
 * Opens a snapshot of one shard. Followers need no separate step, because after a ReadIndex round they see
 * the same states as the leader.
 */
function* pin({ scene, rules }: Model, state: State, { id, shard }: Request): Steps {
  const run = state.runs[id]!;
  const { reads, writes, claims } = scene.programs[id] as ClientProgram;
  const unread = reads
    .split('')
    .filter((key) => !run.views.some((view) => view?.owned.includes(key)));
  for (const leader of [state.leaders[shard]!, ...deposedOf(state, shard)]) {
    const view = viewOf(scene, shard, appliedOf(leader));
    const keys = unread.filter((key) => view.owned.includes(key)).join('');
    if (keys === '') continue;
    // A read-only transaction on a single shard needs no validation other than the leadership check.
    const isWhole = writes === '' && keys === reads;
    if (isWhole && rules.provesPointRead && leader !== state.leaders[shard]) continue;
    const prepared = preparedOf({ ...leader, log: appliedOf(leader) }, 'applied');
    const isClaim = keys === claims;
    if (isClaim && (unread.length > 1 || view.values[keys] !== initialValue)) continue;
    if (
      !isClaim &&
      rules.pointReadsWaitForLocks &&
      prepared.some(({ part }) => overlap(part.locks, keys))
    )
      continue;
    const phase = isWhole ? 'validated' : keys.length === unread.length ? 'read' : 'pinning';
    const readTimestamp = Math.max(run.readTimestamp, isClaim ? 0 : lastStamp(leader));
    yield [
      `T${id} pins shard ${shard}${leader === state.leaders[shard] ? '' : ' at a deposed leader'}`,
      withRun(state, id, { phase, readTimestamp, views: run.views.with(shard, view) }),
    ];
  }
}

/**
 * A deposed leader can neither pass a leadership check nor raise its read timestamp limit, but serves
 * requests that need neither.
 */
function* openAtDeposed(model: Model, state: State, request: Request): Steps {
  const { rules } = model;
  const { readTimestamp } = state.runs[request.id]!;
  for (const leader of deposedOf(state, request.shard)) {
    if (!rules.isBeyondReadLimit(readTimestamp, leader))
      yield* serve(model, state, request, leader);
  }
}

function* serve(
  { scene, rules }: Model,
  state: State,
  { id, shard }: Request,
  leader: Leader,
): Steps {
  const run = state.runs[id]!;
  const { readTimestamp } = run;
  if (
    rules.waitsForFormed &&
    leader.log.slice(leader.applied).some(({ timestamp }) => timestamp <= readTimestamp)
  )
    return;
  if (
    preparedOf(leader, rules.readersWaitUntil).some(({ timestamp }) =>
      rules.isAwaited(timestamp, readTimestamp),
    )
  )
    return;
  const views = run.views.with(shard, viewOf(scene, shard, appliedOf(leader), readTimestamp));
  const next = withRun(
    state,
    id,
    views.includes(null) ? { views } : { views, phase: 'read', asked: [] },
  );
  yield [
    `T${id} reads shard ${shard}${leader === state.leaders[shard] ? '' : ' at a deposed leader'}`,
    next,
  ];
}
