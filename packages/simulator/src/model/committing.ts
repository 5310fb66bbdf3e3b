import { withEntity, withoutEntity } from './rules.ts';
import type { Step } from './explore.ts';
import { findApplied, form, isValid, promise } from './shard-log.ts';
import {
  catalogKey,
  including,
  initialValue,
  othersOf,
  ownedKey,
  readersOf,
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
  if (run.phase === 'preparing') yield* validateReaders(model, state, id);
  // A prepare request may arrive long after its transaction was abandoned.
  for (const shard of preparersOf(run)) {
    if (run.asked.includes(shard)) continue;
    const { claims } = model.scene.programs[id] as ClientProgram;
    const sent = run.parts[shard]!;
    const part =
      claims === sent.locks && !model.rules.validatesClaims
        ? { ...sent, since: state.leaders[shard]!.log.length }
        : sent;
    const next = withRun(state, id, { asked: including(run.asked, shard) });
    yield !model.rules.validatesPrepare || isValid(model, state, shard, part)
      ? [
          `shard ${shard} prepares T${id}`,
          form(model, next, shard, { type: 'prepare', id, part, observed: afterOf(model, run) }),
        ]
      : [`shard ${shard} refuses to prepare T${id}`, refused(next, id)];
  }
}

/**
 * Returns the shards that must prepare. The primary shard is among them only if there are read-only
 * participants.
 */
function preparersOf(run: Run): number[] {
  return readersOf(run).length === 0 ? othersOf(run) : [run.primaryShard, ...othersOf(run)];
}

function afterOf({ rules }: Model, { readTimestamp }: Run): number {
  return rules.commitsAboveReads ? readTimestamp : 0;
}

/** Returns the highest prepare timestamp; undefined until all prepares are applied. */
function highestPrepare(state: State, id: number): number | undefined {
  const prepares = preparersOf(state.runs[id]!).map((shard) =>
    findApplied(state.leaders[shard]!, 'prepare', id),
  );
  return prepares.includes(undefined)
    ? undefined
    : Math.max(0, ...prepares.map((each) => each!.timestamp));
}

function* validateReaders(model: Model, state: State, id: number): Steps {
  const { rules } = model;
  const run = state.runs[id]!;
  const version = highestPrepare(state, id);
  if (version === undefined && rules.validatesAfterPrepares) return;
  const timestamp = rules.validatesAtVersion ? (version ?? run.readTimestamp) : run.readTimestamp;
  for (const shard of readersOf(run))
    if (!run.asked.includes(shard))
      yield validation(model, state, { id, shard, part: run.parts[shard]!, timestamp });
}

/** Validates the point reads of a transaction that writes nothing. */
function* validateReads(model: Model, state: State, id: number): Steps {
  const { views, asked, readTimestamp: timestamp } = state.runs[id]!;
  const parts = partsOfClient(model, model.scene.programs[id] as ClientProgram, views, id);
  const shards = [...parts.keys()].filter(
    (shard) => parts[shard] !== null && !asked.includes(shard),
  );
  if (shards.length === 0 || !model.rules.validatesPointReads)
    yield [`T${id} responds`, withRun(state, id, { phase: 'validated' })];
  else
    for (const shard of shards)
      yield validation(model, state, { id, shard, part: parts[shard]!, timestamp });
}

function validation(
  model: Model,
  state: State,
  { id, shard, part, timestamp }: { id: number; shard: number; part: WriteSet; timestamp: number },
): Step<State> {
  if (!isValid(model, state, shard, part))
    return [`shard ${shard} refuses the reads of T${id}`, refused(state, id)];
  const asked = including(state.runs[id]!.asked, shard);
  return [
    `shard ${shard} validates T${id} at ${timestamp}`,
    withRun(promise(model, state, shard, timestamp), id, { asked }),
  ];
}

export function refused(state: State, id: number): State {
  return withRun(state, id, { phase: 'refused', isAborted: true });
}

function* begin(model: Model, state: State, id: number): Steps {
  const program = model.scene.programs[id]!;
  if (program.type === 'client' && program.reading === 'points' && program.writes === '')
    return yield* validateReads(model, state, id);
  const plan = planOf(model, state.runs[id]!, id);
  if (plan === undefined) return;
  const next = withRun(state, id, { ...plan, phase: 'preparing' });
  yield* preparersOf(next.runs[id]!).length === 0 ? decide(model, next, id) : expect(next, id);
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
  const prepared = highestPrepare(state, id);
  const readers = readersOf(run);
  if (prepared === undefined || !readers.every((shard) => run.asked.includes(shard))) return;
  const isLate = preparersOf(run).length > 0 && !state.leaders[primaryShard]!.expected.includes(id);
  if (isLate && !rules.expectsNewIdsOnly) yield* expect(state, id);
  const part = run.parts[primaryShard]!;
  if (
    (isLate && rules.decidesExpectedOnly) ||
    (rules.validatesDecision && readers.length === 0 && !isValid(model, state, primaryShard, part))
  ) {
    yield [`shard ${primaryShard} refuses to decide T${id}`, refused(state, id)];
    return;
  }
  const observed = Math.max(afterOf(model, run), rules.observesPrepares ? prepared : 0);
  const version = readers.length === 0 ? undefined : prepared;
  const sent = withRun(state, id, { phase: 'sent' });
  yield [
    `shard ${primaryShard} decides T${id}`,
    form(model, sent, primaryShard, { type: 'decide', id, part, observed, version }),
  ];
}

type Plan = Pick<Run, 'parts' | 'primaryShard'>;

/** Returns undefined if there is nothing to commit. */
function planOf(model: Model, { views }: Run, id: number): Plan | undefined {
  const program = model.scene.programs[id]!;
  if (program.type === 'move') return planOfMove(model, program, views);
  if (program.type === 'client') return planOfClient(model, program, views, id);
  const part = { since: 0, reads: '', locks: catalogKey + ownedKey, writes: { [catalogKey]: id } };
  return { parts: views.map(() => part), primaryShard: 0 };
}

function planOfClient(
  model: Model,
  program: ClientProgram,
  views: Run['views'],
  id: number,
): Plan | undefined {
  const first = program.writes[0];
  if (
    first === undefined ||
    !isKnown(model, views[0] ?? views.find((view) => view !== null)!, first)
  )
    return undefined;
  return {
    parts: partsOfClient(model, program, views, id),
    primaryShard: views.findIndex((view) => view?.owned.includes(first)),
  };
}

function partsOfClient(
  model: Model,
  program: ClientProgram,
  views: Run['views'],
  id: number,
): Run['parts'] {
  return views.map((view): WriteSet | null => {
    if (view === null) return null;
    const { since, owned } = view;
    const here = (keys: string): string[] => keys.split('').filter((key) => owned.includes(key));
    const [read, written] = [here(program.reads), here(program.writes)];
    if (read.length === 0) return null;
    if (written.length > 0 && model.rules.writersReadCatalog) read.push(catalogKey);
    const writes = Object.fromEntries(written.map((key) => [key, id]));
    return { since, reads: read.join(''), locks: written.join(''), writes };
  });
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
