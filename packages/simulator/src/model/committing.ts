import { withEntity, withoutEntity } from './rules.ts';
import { findApplied, form, isValid } from './shard-log.ts';
import {
  catalogKey,
  including,
  initialValue,
  othersOf,
  ownedKey,
  withLeader,
  withRun,
  type ClientProgram,
  type Model,
  type WriteSet,
  type Program,
  type Run,
  type State,
  type Steps,
  type ReadView,
} from './state.ts';

// The coordinator's requests to the shards. Models `TwoPhaseCommit`, with the write sets from
// `splitByShard` and `RangeMover`.

export function* committingSteps(model: Model, state: State, id: number): Steps {
  const run = state.runs[id]!;
  if (run.phase === 'read') yield* begin(model, state, id);
  if (run.phase === 'preparing') yield* decide(model, state, id);
  // A prepare request may arrive long after its transaction was abandoned.
  for (const shard of othersOf(run)) {
    if (run.asked.includes(shard)) continue;
    const part = run.parts[shard]!;
    const next = withRun(state, id, { asked: including(run.asked, shard) });
    yield !model.rules.validatesPrepare || isValid(model, state, shard, part)
      ? [`shard ${shard} prepares T${id}`, form(model, next, shard, { type: 'prepare', id, part })]
      : [`shard ${shard} refuses to prepare T${id}`, refused(next, id)];
  }
}

export function refused(state: State, id: number): State {
  return withRun(state, id, { phase: 'refused', isAborted: true });
}

function* begin(model: Model, state: State, id: number): Steps {
  const plan = planOf(model, state.runs[id]!, id);
  if (plan === undefined) return;
  const next = withRun(state, id, { ...plan, phase: 'preparing' });
  yield* othersOf(next.runs[id]!).length === 0 ? decide(model, next, id) : expect(next, id);
}

function* expect(state: State, id: number): Steps {
  const { primaryShard } = state.runs[id]!;
  const expected = including(state.leaders[primaryShard]!.expected, id);
  yield [`shard ${primaryShard} expects T${id}`, withLeader(state, primaryShard, { expected })];
}

function* decide(model: Model, state: State, id: number): Steps {
  const { rules } = model;
  const run = state.runs[id]!;
  const { primaryShard } = run;
  const prepares = othersOf(run).map((shard) => findApplied(state.leaders[shard]!, 'prepare', id));
  if (prepares.includes(undefined)) return;
  const isLate = prepares.length > 0 && !state.leaders[primaryShard]!.expected.includes(id);
  if (isLate && !rules.expectsNewIdsOnly) yield* expect(state, id);
  const part = run.parts[primaryShard]!;
  if (
    (isLate && rules.decidesExpectedOnly) ||
    (rules.validatesDecision && !isValid(model, state, primaryShard, part))
  ) {
    yield [`shard ${primaryShard} refuses to decide T${id}`, refused(state, id)];
    return;
  }
  const observed = rules.observesPrepares ? Math.max(0, ...prepares.map((each) => each!.stamp)) : 0;
  const sent = withRun(state, id, { phase: 'sent' });
  yield [
    `shard ${primaryShard} decides T${id}`,
    form(model, sent, primaryShard, { type: 'decide', id, part, observed }),
  ];
}

type Plan = Pick<Run, 'parts' | 'primaryShard'>;

/** Returns undefined if there is nothing to commit. */
function planOf(model: Model, { views }: Run, id: number): Plan | undefined {
  const program = model.scene.programs[id]!;
  if (program.type === 'move') return planOfMove(model, program, views);
  if (program.type === 'client')
    return planOfClient(model, program, views as readonly ReadView[], id);
  const part = { since: 0, reads: '', locks: catalogKey + ownedKey, writes: { [catalogKey]: id } };
  return { parts: views.map(() => part), primaryShard: 0 };
}

function planOfClient(
  model: Model,
  program: ClientProgram,
  views: readonly ReadView[],
  id: number,
): Plan | undefined {
  const first = program.writes[0];
  if (first === undefined || !isKnown(model, views[0]!, first)) return undefined;
  const parts = views.map(({ since, owned }): WriteSet | null => {
    const here = (keys: string): string[] => keys.split('').filter((key) => owned.includes(key));
    const [read, written] = [here(program.reads), here(program.writes)];
    if (read.length === 0) return null;
    if (written.length > 0 && model.rules.writersReadCatalog) read.push(catalogKey);
    const writes = Object.fromEntries(written.map((key) => [key, id]));
    return { since, reads: read.join(''), locks: written.join(''), writes };
  });
  return { parts, primaryShard: views.findIndex(({ owned }) => owned.includes(first)) };
}

function planOfMove(
  model: Model,
  { entity, from, to }: Extract<Program, { type: 'move' }>,
  views: Run['views'],
): Plan {
  const { rules } = model;
  const [source, target] = [views[from]!, views[to]!];
  const isCopied = isKnown(model, source, entity);
  const locks = entity + (rules.transfersLockOwned ? ownedKey : '');
  const parts: (WriteSet | null)[] = views.map(() => null);
  parts[from] = {
    since: source.since,
    reads:
      (isCopied && rules.moversReadRange ? entity : '') +
      (rules.moversReadCatalog ? catalogKey : ''),
    locks,
    writes: isCopied ? { [entity]: null } : {},
    transfer: { before: source.owned, after: withoutEntity(source.owned, entity) },
  };
  parts[to] = {
    since: 0,
    reads: '',
    locks,
    writes: isCopied ? { [entity]: source.values[entity] ?? null } : {},
    transfer: { before: target.owned, after: withEntity(target.owned, entity) },
  };
  return { parts, primaryShard: to };
}

/** Whether the view's catalog contains the entity's collection. */
function isKnown({ scene: { unborn = '' } }: Model, view: ReadView, entity: string): boolean {
  return !unborn.includes(entity) || view.values[catalogKey] !== initialValue;
}
