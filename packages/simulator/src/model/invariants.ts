import { resolvingSteps } from './resolving.ts';
import { findApplied, firstValue, hasEffect, isQuiet, versionOf, viewOf } from './shard-log.ts';
import { catalogKey, type Model, type Scene, type State, type ReadView } from './state.ts';

/** The global committed state, which no single node knows. */
interface Truth {
  readonly scene: Scene;
  /** The commit version of each transaction, or undefined if it has not committed. */
  readonly versions: readonly (number | undefined)[];
}

/** Describes the invariant that a state violates, if any. */
export function violatedInvariant(model: Model, state: State): string | undefined {
  const truth = { scene: model.scene, versions: state.runs.map((_, id) => versionOf(state, id)) };
  for (const id of state.runs.keys()) {
    const wrong = checkCommit(truth, state, id) ?? checkReads(truth, state, id);
    if (wrong !== undefined) return `T${id} ${wrong}`;
  }
  // The state graph is acyclic. To show that every prepared transaction eventually ends, it is therefore
  // enough to check that a shard with unfinished work can always take another step.
  if (!state.leaders.every(isQuiet))
    return resolvingSteps(model, state).next().done === true ? 'a lock never ends' : undefined;
  const views = state.leaders.map(({ log }, shard) => viewOf(model.scene, shard, log));
  const wrong = checkViews(truth, views, Infinity);
  return wrong && `the shards come to rest with ${wrong}`;
}

function checkCommit({ versions }: Truth, state: State, id: number): string | undefined {
  if (versions[id] === undefined) return undefined;
  if (versions.indexOf(versions[id]) !== id) return 'has the version of another transaction';
  if (state.runs[id]!.phase === 'refused')
    return 'is committed, and its client was told that it is not';
  if (state.leaders.some((leader) => findApplied(leader, 'abort', id)))
    return 'is committed by half';
  for (const { log } of state.leaders) {
    const own = log.findIndex((command) => command.id === id && hasEffect(command));
    const part = log[own]?.part;
    if (part === undefined || part.transfer !== undefined || part.locks === '') continue;
    if (
      log
        .slice(part.since, own)
        .some((other) => hasEffect(other) && catalogKey in other.part.writes)
    )
      return 'writes by a definition that is gone';
  }
  return undefined;
}

/**
 * Checks a transaction's reads. This runs in every later state too, to catch later commits below the
 * read timestamp.
 */
function checkReads(truth: Truth, state: State, id: number): string | undefined {
  const program = truth.scene.programs[id]!;
  const { phase, views, readTimestamp, floor } = state.runs[id]!;
  if (program.type !== 'client') return undefined;
  const version = truth.versions[id];
  const isAsOf = (timestamp: number): boolean =>
    views.every((view) =>
      program.reads
        .split('')
        .every(
          (key) =>
            view?.owned.includes(key) !== true ||
            (view.values[key] ?? null) === valueAt(truth, key, timestamp),
        ),
    );
  if (program.reading === 'points') {
    // Point reads of different shards need not be consistent with each other until they are validated.
    if (phase !== 'validated' && version === undefined) return undefined;
    if (phase === 'validated' && !isAsOf(readTimestamp)) return 'has read a wrong value';
  } else {
    if (views.includes(null)) return undefined;
    const wrong = checkViews(truth, views as readonly ReadView[], readTimestamp);
    if (wrong !== undefined) return `has read ${wrong}`;
  }
  if (readTimestamp < floor) return 'misses what was committed before it began';
  return version === undefined || isAsOf(version - 1)
    ? undefined
    : 'is not serializable at its version';
}

function checkViews(
  truth: Truth,
  views: readonly ReadView[],
  readTimestamp: number,
): string | undefined {
  for (const key of truth.scene.shards.join('')) {
    const owners = views.filter(({ owned }) => owned.includes(key));
    if (owners.length !== 1) return `${owners.length} owners of ${key}`;
    const value = valueAt(truth, key, readTimestamp);
    if (views.some((view) => (view.values[key] ?? null) !== (view === owners[0] ? value : null)))
      return `a wrong value of ${key}`;
  }
  return undefined;
}

function valueAt({ scene, versions }: Truth, key: string, readTimestamp: number): number | null {
  let last = { version: 0, value: firstValue(scene, key) };
  scene.programs.forEach((program, id) => {
    const version = versions[id] ?? 0;
    const isWriter = program.type === 'client' && program.writes.includes(key);
    if (isWriter && version > last.version && version <= readTimestamp)
      last = { version, value: id };
  });
  return last.value;
}
