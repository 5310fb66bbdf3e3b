import type { Env, TimerHandle } from '@themisdb/base';
import { plainOperations, isBulkWrite, type KvWrite } from '@themisdb/kv';
import type { Timestamp } from '../contract/transaction.ts';
import { keyText, spaceOf, type KeySpace, type KeyText } from '../format/keys.ts';
import { isEntitySpace } from '../format/regions.ts';
import type { ReadView, ReadViews } from '../mvcc/read-views.ts';
import type { BuiltCommand, CommitPosition } from '../mvcc/shard-state.ts';
import { SortedTexts } from '../mvcc/sorted-texts.ts';
import { putOfChanges } from '../format/command.ts';

/** A command as it was applied. */
export interface AppliedCommand {
  readonly index: number;
  readonly timestamp: Timestamp;
  /** The version of its writes, which is below `timestamp` after a two-phase commit. */
  readonly version: Timestamp;
  readonly operations: readonly KvWrite[];
  /** The change in the number of entities, by collection. */
  readonly counts: ReadonlyMap<number, number>;
  /** Whether it changed more than single keys: the catalog, the ownership of a ring range, or entities by a file. */
  readonly hasUnlistedChanges: boolean;
}

/**
 * A key whose value at the read timestamp differs from its value in the view. An undefined value means
 * that the key is absent.
 */
export interface Patch {
  readonly text: KeyText;
  readonly key: Uint8Array;
  readonly value: Uint8Array | undefined;
}

/**
 * A shard's state at a read timestamp. It consists of an earlier snapshot (`view`) and the writes between
 * that snapshot and the read timestamp (`patches`).
 */
export interface StateAt {
  readonly view: ReadView;
  /** The last command at or below the read timestamp, and its timestamp. */
  readonly index: number;
  readonly timestamp: Timestamp;
  patches: SortedTexts<Patch> | undefined;
  /** How much the writes in `patches` change the number of entities, by collection. */
  counts: Map<number, number> | undefined;
}

interface Segment {
  readonly base: ReadView;
  readonly commands: AppliedCommand[];
  readonly startedMs: number;
  operations: number;
}

/**
 * How long past states are kept. It limits the time between choosing a snapshot's read timestamp and opening
 * the snapshot.
 */
const keptMs = 5000;
/**
 * A new base snapshot is taken after this much time or this many operations. This limits the number of writes
 * that must be laid over a base snapshot to reconstruct a state.
 */
const segmentMs = 100;
const segmentOperations = 5000;

/**
 * Reconstructs the shard's states of the last few seconds. A snapshot of all shards takes two rounds: the
 * first chooses the read timestamp, and the second opens each shard at that timestamp. The shard may apply
 * more commands in between.
 *
 * The leader therefore takes a base snapshot at intervals, and keeps the commands that follow each one. It
 * does so only for five seconds after a first round, so a workload of point reads and writes has no overhead.
 * A follower does the same when a reader on its node wants a copy of such a state; see `Shard.openCopy`.
 */
export class RecentStates {
  readonly #views: ReadViews;
  readonly #env: Pick<Env, 'clock' | 'timers'>;
  #segments: Segment[] = [];
  #untilMs = 0;
  #timer: TimerHandle | undefined;

  constructor(views: ReadViews, env: Pick<Env, 'clock' | 'timers'>) {
    this.#views = views;
    this.#env = env;
  }

  get isRecording(): boolean {
    return this.#segments.length > 0;
  }

  /** Keeps the current state and all later ones for the next five seconds. */
  record(): void {
    const nowMs = this.#env.clock.monotonicMs();
    this.#untilMs = nowMs + keptMs;
    if (!this.isRecording) this.#beginSegment(nowMs);
    this.#timer ??= this.#env.timers.after(keptMs, () => this.#expire());
  }

  /** Adds commands that have just become visible. Call it only while `isRecording`. */
  note(commands: readonly AppliedCommand[]): void {
    const nowMs = this.#env.clock.monotonicMs();
    this.#dropOldSegments(nowMs);
    const last = this.#segments.at(-1)!;
    for (const command of commands) {
      last.commands.push(command);
      last.operations += command.operations.length;
    }
    const isFull = last.operations > segmentOperations || last.startedMs < nowMs - segmentMs;
    if (isFull || !commands.every(isPatchable)) this.#beginSegment(nowMs);
  }

  clear(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    for (const { base } of this.#segments.splice(0)) this.#views.release(base);
  }

  /**
   * Pins the state that has exactly the applied writes with a version up to `readTimestamp`. All commands
   * up to that timestamp must be applied. Returns undefined if the state cannot be reconstructed.
   */
  at(readTimestamp: Timestamp): StateAt | undefined {
    if (this.#views.current.timestamp <= readTimestamp) return currentState(this.#views);
    const first = this.#segments.findLastIndex(({ base }) => base.timestamp <= readTimestamp);
    if (first === -1) return undefined;
    const { base } = this.#segments[first]!;
    const { index, timestamp } = base;
    const state = { view: base, index, timestamp, patches: undefined, counts: undefined };
    for (const { commands } of this.#segments.slice(first))
      for (const command of commands) {
        if (command.version > readTimestamp) continue;
        if (!isPatchable(command)) return undefined;
        addToState(state, command);
        if (command.timestamp > readTimestamp) continue;
        state.index = command.index;
        state.timestamp = command.timestamp;
      }
    this.#views.holdAgain(base);
    return state;
  }

  #beginSegment(startedMs: number): void {
    this.#segments.push({ base: this.#views.hold(), commands: [], startedMs, operations: 0 });
  }

  #dropOldSegments(nowMs: number): void {
    while (this.#segments.length > 1 && this.#segments[1]!.startedMs < nowMs - keptMs)
      this.#views.release(this.#segments.shift()!.base);
  }

  #expire(): void {
    const nowMs = this.#env.clock.monotonicMs();
    if (nowMs >= this.#untilMs) return this.clear();
    // Reads can prolong the recording for ever. Without commands, nothing else would release an old base.
    if (this.#segments.at(-1)!.base !== this.#views.current) this.#beginSegment(nowMs);
    this.#dropOldSegments(nowMs);
    this.#timer = this.#env.timers.after(this.#untilMs - nowMs, () => this.#expire());
  }
}

/** Pins the current state. */
export function currentState(views: ReadViews): StateAt {
  const view = views.hold();
  const { index, timestamp } = view;
  return { view, index, timestamp, patches: undefined, counts: undefined };
}

/** Adds the writes of a command to a state. */
export function addToState(
  state: StateAt,
  { operations, counts }: Pick<AppliedCommand, 'operations' | 'counts'>,
): void {
  const patches = (state.patches ??= new SortedTexts<Patch>());
  const sums = (state.counts ??= new Map<number, number>());
  for (const [id, change] of counts) sums.set(id, (sums.get(id) ?? 0) + change);
  for (const operation of plainOperations(operations)) {
    if (operation.type === 'deleteRange') continue;
    const { key } = operation;
    const text = keyText(key);
    patches.set(text, { text, key, value: operation.type === 'put' ? operation.value : undefined });
  }
}

/**
 * Whether the command's writes can be laid over an earlier snapshot key by key. Range deletes, files and catalog
 * changes cannot.
 */
export function isPatchable({
  operations,
  hasUnlistedChanges,
}: Pick<AppliedCommand, 'operations' | 'hasUnlistedChanges'>): boolean {
  return !hasUnlistedChanges && operations.every(({ type }) => type !== 'deleteRange');
}

/** Describes a command that this replica built and has applied, with its entries in the change log. */
export function appliedCommand(
  keys: KeySpace,
  built: BuiltCommand,
  { index, timestamp }: CommitPosition,
): AppliedCommand {
  const { command, version = timestamp, counts = new Map<number, number>() } = built;
  const operations = command.operations.filter((write) => !isBulkWrite(write));
  if (command.changes !== undefined) operations.push(putOfChanges(keys, index, command.changes));
  // A file in a staging area is invisible, but an index build adds files to the index itself.
  const hasUnlistedChanges =
    built.catalog !== undefined ||
    command.operations.some((write) => isBulkWrite(write) && isEntitySpace(spaceOf(write.region)));
  return { index, timestamp, version, operations, counts, hasUnlistedChanges };
}
