import type { Env } from '@themisdb/base';
import type { KvWrite } from '@themisdb/kv';
import { eachOperation } from '@themisdb/kv';
import type { Timestamp } from '../contract/transaction.ts';
import { keyText, type KeyText } from '../format/keys.ts';
import { SortedTexts } from '../mvcc/sorted-texts.ts';
import type { ReadView, ReadViews } from '../mvcc/read-views.ts';

/** A command as it was applied. */
export interface AppliedCommand {
  readonly index: number;
  readonly timestamp: Timestamp;
  /** The version of what it wrote; below `timestamp` where another shard decided the transaction. */
  readonly version: Timestamp;
  readonly operations: readonly KvWrite[];
  /** Change of the number of entities, by collection. */
  readonly counts: ReadonlyMap<number, number>;
}

/** One key as it was at a moment, where the view differs; no value: it was not there. */
export interface Rewound {
  readonly text: KeyText;
  readonly key: Uint8Array;
  readonly value: Uint8Array | undefined;
}

/** The state at a moment: a view, and what has to be laid over it. Release it. */
export interface StateAt {
  readonly view: ReadView;
  /** The last command whose timestamp is not above the moment, and that timestamp. */
  readonly index: number;
  readonly timestamp: Timestamp;
  readonly writeBuffer: SortedTexts<Rewound> | undefined;
  /** What the numbers of entities in the view lack. */
  readonly counts: ReadonlyMap<number, number>;
}

interface Segment {
  readonly base: ReadView;
  readonly commands: AppliedCommand[];
  readonly startedMs: number;
  operations: number;
}

/** How far back a moment may lie. */
const keptMs = 5000;
/** A new base is taken after so long, or so many operations: what follows it is laid over by hand. */
const segmentMs = 100;
const segmentOperations = 5000;

/**
 * The states of the last few seconds, for reads of several shards at one moment: the leader of a shard is asked for a
 * moment that lies a little in the past, when it has gone on already. So it keeps a view every now and then, with the
 * commands after it; the state at a moment is the view before it and the commands up to there.
 */
export class RecentStates {
  readonly #views: ReadViews;
  readonly #clock: Env['clock'];
  #segments: Segment[] = [];

  constructor(views: ReadViews, clock: Env['clock']) {
    this.#views = views;
    this.#clock = clock;
  }

  /** Commands were applied and are visible. `isOwn`: formed here, so that all is known of them. */
  note(commands: readonly AppliedCommand[], isOwn: boolean): void {
    const nowMs = this.#clock.monotonicMs();
    while (this.#segments.length > 1 && this.#segments[1]!.startedMs < nowMs - keptMs)
      this.#views.release(this.#segments.shift()!.base);
    if (!isOwn) this.clear();
    const last = this.#segments[this.#segments.length - 1];
    if (last !== undefined) {
      for (const command of commands) {
        last.commands.push(command);
        last.operations += command.operations.length;
      }
      const isFull = last.operations > segmentOperations || last.startedMs < nowMs - segmentMs;
      // The catalogue of a state is that of its view.
      const isSameCatalog = last.base.catalog === this.#views.current.catalog;
      if (!isFull && isSameCatalog && !commands.some(clearsRange)) return;
    }
    this.#segments.push({
      base: this.#views.hold(),
      commands: [],
      startedMs: nowMs,
      operations: 0,
    });
  }

  /** Nothing is known of the past any more. */
  clear(): void {
    for (const { base } of this.#segments.splice(0)) this.#views.release(base);
  }

  /**
   * The state that holds everything with a version up to `moment`, and nothing else. All that was stamped up to it
   * must be visible. Undefined where the moment is too long ago.
   */
  at(readTimestamp: Timestamp): StateAt | undefined {
    const { current } = this.#views;
    if (current.timestamp <= readTimestamp)
      return {
        view: this.#views.hold(),
        index: current.index,
        timestamp: current.timestamp,
        writeBuffer: undefined,
        counts: new Map(),
      };
    const first = this.#segments.findLastIndex(({ base }) => base.timestamp <= readTimestamp);
    if (first === -1) return undefined;
    const { base } = this.#segments[first]!;
    let { index, timestamp } = base;
    const writeBuffer = new SortedTexts<Rewound>();
    const counts = new Map<number, number>();
    for (const { commands } of this.#segments.slice(first))
      for (const command of commands) {
        if (command.timestamp <= readTimestamp) ({ index, timestamp } = command);
        if (command.version > readTimestamp) continue;
        if (clearsRange(command)) return undefined;
        for (const [id, change] of command.counts) counts.set(id, (counts.get(id) ?? 0) + change);
        for (const operation of eachOperation(command.operations)) {
          if (operation.type === 'deleteRange') continue;
          const { key } = operation;
          const text = keyText(key);
          const value = operation.type === 'put' ? operation.value : undefined;
          writeBuffer.set(text, { text, key, value });
        }
      }
    this.#views.holdAgain(base);
    return { view: base, index, timestamp, writeBuffer, counts };
  }

  release({ view }: StateAt): void {
    this.#views.release(view);
  }
}

/** Collections are dropped and truncated by ranges, which cannot be laid over a view key by key. */
function clearsRange({ operations }: AppliedCommand): boolean {
  return operations.some(({ type }) => type === 'deleteRange');
}
