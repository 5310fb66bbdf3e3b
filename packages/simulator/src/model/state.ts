import type { Step } from './explore.ts';
import type { Rules } from './rules.ts';

/** Keys are letters, and sets of them strings. Each of these entities has a token of its own. */
export const entities = 'xyz';
/** The definitions of collections, which every shard has. */
export const catalogKey = 'K';
/** The list of what a shard owns. */
export const ownedKey = 'O';

/** A value is the number of the transaction that wrote it; null where there is none. */
export type Values = Readonly<Record<string, number | null>>;
export const initialValue = -1;

export interface Scene {
  /** The entities of each shard at first. */
  readonly shards: readonly string[];
  /** What the clocks of their first leaders show. Default: 0. */
  readonly clocks?: readonly number[];
  readonly programs: readonly Program[];
  /** Entities of a collection that does not exist until the catalogue is changed. */
  readonly unborn?: string;
}

export type Program =
  | ClientProgram
  | { readonly type: 'move'; readonly entity: string; readonly from: number; readonly to: number }
  | { readonly type: 'schema' };

export interface ClientProgram {
  readonly type: 'client';
  readonly reads: string;
  /** Some of what it reads. The owner of the first one decides. */
  readonly writes: string;
  /** The moments that it may seek. Without them it reads all shards in one step, while they are quiet. */
  readonly moments?: readonly number[];
}

/** What one shard is to validate and write. */
export interface Part {
  /** How many commands of the log were seen. */
  readonly since: number;
  readonly reads: string;
  /** What nobody else may use meanwhile. */
  readonly locks: string;
  readonly writes: Values;
  readonly transfer?: { readonly before: string; readonly after: string };
}

export interface Command {
  readonly type: 'prepare' | 'decide' | 'finish' | 'abort';
  readonly id: number;
  readonly stamp: number;
  readonly version: number;
  readonly part: Part;
}

/** A shard as one of its leaders knows it. */
export interface Leader {
  /** All commands that were formed; the first `applied` are committed and visible. */
  readonly log: readonly Command[];
  readonly applied: number;
  readonly horizon: number;
  /** Decisions that are not remembered any more. */
  readonly forgotten: readonly number[];
  /** This and the clock are in memory only. */
  readonly expected: readonly number[];
  readonly clock: number;
}

/** What was read of one shard. */
export interface View {
  readonly since: number;
  readonly owned: string;
  readonly values: Values;
}

/** How far a program has come. */
export interface Run {
  readonly phase:
    'idle' | 'ahead' | 'latest' | 'behind' | 'read' | 'preparing' | 'sent' | 'refused';
  /** The highest version that was committed when it began. */
  readonly floor: number;
  readonly moment: number;
  /** The shards at which the request of this phase has arrived. */
  readonly asked: readonly number[];
  /** This and `parts` are by shard. */
  readonly views: readonly (View | null)[];
  readonly parts: readonly (Part | null)[];
  readonly decider: number;
  /** Somebody has said so, and each shard may hear it at any time from now on. */
  readonly isAborted: boolean;
}

export interface State {
  readonly leaders: readonly Leader[];
  /** Former leaders, oldest first. They do not know of the next ones, and still get requests. */
  readonly deposed: readonly { readonly shard: number; readonly leader: Leader }[];
  readonly runs: readonly Run[];
}

export interface Model {
  readonly scene: Scene;
  readonly rules: Rules;
  /** How often a shard may get a new leader, all shards together. */
  readonly elections: number;
}

export type Steps = Generator<Step<State>, void>;

export function initialState({ shards, clocks, programs }: Scene): State {
  const leader = { log: [], applied: 0, horizon: 0, forgotten: [], expected: [] };
  const views = shards.map(() => null);
  const run: Run = {
    phase: 'idle',
    floor: 0,
    moment: 0,
    asked: [],
    views,
    parts: [],
    decider: 0,
    isAborted: false,
  };
  return {
    leaders: shards.map((_, shard) => ({ ...leader, clock: clocks?.[shard] ?? 0 })),
    deposed: [],
    runs: programs.map(() => run),
  };
}

export function withLeader(state: State, shard: number, change: Partial<Leader>): State {
  return { ...state, leaders: state.leaders.with(shard, { ...state.leaders[shard]!, ...change }) };
}

export function withRun(state: State, id: number, change: Partial<Run>): State {
  return { ...state, runs: state.runs.with(id, { ...state.runs[id]!, ...change }) };
}

/** Sets of numbers are kept sorted, so that equal ones look alike. */
export function including(set: readonly number[], member: number): readonly number[] {
  return [...set, member].sort((a, b) => a - b);
}

export function excluding(set: readonly number[], member: number): readonly number[] {
  return set.filter((other) => other !== member);
}

/** The shards that prepare. */
export function othersOf({ parts, decider }: Run): number[] {
  return [...parts.keys()].filter((shard) => parts[shard] !== null && shard !== decider);
}

export function deposedOf({ deposed }: State, shard: number): Leader[] {
  return deposed.filter((each) => each.shard === shard).map(({ leader }) => leader);
}
