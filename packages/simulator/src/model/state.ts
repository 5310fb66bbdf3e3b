import type { Step } from './explore.ts';
import type { Rules } from './rules.ts';

/**
 * The entities of the model. Each key is a letter, a set of keys is a string, and each entity has its
 * own ring token.
 */
export const entities = 'xyz';
/** The key of the catalog, of which every shard has a copy. */
export const catalogKey = 'K';
/** The key of a shard's list of owned ranges. */
export const ownedKey = 'O';

/** A value is the number of the transaction that wrote it, or null if the key is absent. */
export type Values = Readonly<Record<string, number | null>>;
export const initialValue = -1;

export interface Scene {
  /** The entities that each shard owns initially. */
  readonly shards: readonly string[];
  /** The clock values of the initial leaders. Default 0. */
  readonly clocks?: readonly number[];
  readonly programs: readonly Program[];
  /** Entities whose collection does not exist until the catalog changes. */
  readonly unborn?: string;
}

export type Program =
  | ClientProgram
  | { readonly type: 'move'; readonly entity: string; readonly from: number; readonly to: number }
  | { readonly type: 'schema' };

export interface ClientProgram {
  readonly type: 'client';
  readonly reads: string;
  /**
   * The keys that the program writes, which are a subset of `reads`. The shard that owns the first is
   * the primary shard.
   */
  readonly writes: string;
  /**
   * How the program reads. `snapshot` runs the two-round snapshot protocol, and `points` pins one shard
   * after another. By default, it reads all shards atomically while they are idle, which keeps the
   * search small.
   */
  readonly reading?: 'snapshot' | 'points';
  /** A written key that is only assumed to be unused. Its owner reads it for the prepare, without any wait. */
  readonly claims?: string;
  /** The lower bounds that the program may choose for its snapshot's read timestamp. Default 0. */
  readonly atLeast?: readonly number[];
}

/** The part of a transaction that one shard validates and writes. */
export interface WriteSet {
  /** The number of log commands that the transaction's snapshot includes. */
  readonly since: number;
  readonly reads: string;
  /** The keys that are locked while the transaction is prepared. */
  readonly locks: string;
  readonly writes: Values;
  readonly transfer?: { readonly before: string; readonly after: string };
}

export interface Command {
  readonly type: 'prepare' | 'decide' | 'finish' | 'abort';
  readonly id: number;
  readonly timestamp: number;
  readonly version: number;
  readonly part: WriteSet;
}

/** One leader's view of the shard's state. */
export interface Leader {
  /** All proposed commands. The first `applied` of them are committed and visible. */
  readonly log: readonly Command[];
  readonly applied: number;
  readonly readLimit: number;
  /** Decisions whose records were garbage collected. */
  readonly forgotten: readonly number[];
  /** The pending transactions. Like the clock, they are held only in memory. */
  readonly expected: readonly number[];
  readonly clock: number;
}

/** A transaction's snapshot of one shard. */
export interface ReadView {
  readonly since: number;
  readonly owned: string;
  readonly values: Values;
}

/** The execution state of a program. */
export interface Run {
  readonly phase:
    | 'idle'
    | 'latest'
    | 'open'
    | 'pinning'
    | 'read'
    | 'validated'
    | 'preparing'
    | 'sent'
    | 'refused';
  /** The highest version that was committed when the program began. The program must see this version. */
  readonly floor: number;
  readonly readTimestamp: number;
  /** The shards that have received the request of the current phase. */
  readonly asked: readonly number[];
  /** The transaction's snapshot of each shard, indexed by shard. */
  readonly views: readonly (ReadView | null)[];
  readonly parts: readonly (WriteSet | null)[];
  readonly primaryShard: number;
  /** Whether the abort was announced. Each shard may learn of it at any later time. */
  readonly isAborted: boolean;
}

export interface State {
  readonly leaders: readonly Leader[];
  /** Former leaders, oldest first. They are unaware of their successors and still receive requests. */
  readonly deposed: readonly { readonly shard: number; readonly leader: Leader }[];
  readonly runs: readonly Run[];
}

export interface Model {
  readonly scene: Scene;
  readonly rules: Rules;
  /** The maximum number of elections over all shards. */
  readonly elections: number;
}

export type Steps = Generator<Step<State>, void>;

export function initialState({ shards, clocks, programs }: Scene): State {
  const leader = { log: [], applied: 0, readLimit: 0, forgotten: [], expected: [] };
  const views = shards.map(() => null);
  const run: Run = {
    phase: 'idle',
    floor: 0,
    readTimestamp: 0,
    asked: [],
    views,
    parts: [],
    primaryShard: 0,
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

/** Sets of numbers are kept sorted, so that equal sets serialize identically. */
export function including(set: readonly number[], member: number): readonly number[] {
  return [...set, member].sort((a, b) => a - b);
}

export function excluding(set: readonly number[], member: number): readonly number[] {
  return set.filter((other) => other !== member);
}

/** Returns the shards that write, other than the primary shard. */
export function othersOf({ parts, primaryShard }: Run): number[] {
  return [...parts.keys()].filter(
    (shard) => shard !== primaryShard && (parts[shard]?.locks ?? '') !== '',
  );
}

/** Returns the read-only participants. */
export function readersOf({ parts }: Run): number[] {
  return [...parts.keys()].filter((shard) => parts[shard]?.locks === '');
}

export function deposedOf({ deposed }: State, shard: number): Leader[] {
  return deposed.filter((each) => each.shard === shard).map(({ leader }) => leader);
}
