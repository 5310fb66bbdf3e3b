import { themisError } from '@themisdb/protocol';
import type {
  ConstraintModes,
  DeferredAction,
  TransactionConstraints,
  WrittenRow,
} from '@themisdb/storage';
import { ActionQueue, type QueueHost, type QueuedRow } from './action-queue.ts';

/** The rows at some positions of a queue that wait for one of the `actions`. */
interface SpilledRows {
  readonly queue: ActionQueue<DeferredAction>;
  readonly from: number;
  readonly to: number;
  readonly actions: readonly DeferredAction[];
}

type DeferredRow = QueuedRow<DeferredAction>;
type Item = DeferredRow | SpilledRows;

/** An immutable list, newest first, so that a savepoint needs only its head. Spilled rows are older than all others. */
export interface PendingViolations {
  readonly item: Item;
  readonly older: PendingViolations | undefined;
  /** The memory that the whole list takes. */
  readonly bytes: number;
}

export interface ConstraintHost extends QueueHost {
  mustFit(bytes: number, items: number): void;
  runChecks(checks: (() => Promise<void>)[]): Promise<void>;
}

const roundsMax = 1000;
/** The memory for a row besides its records. */
const rowBytes = 600;

const initialModes: ConstraintModes = { isDeferred: ({ deferrable }) => deferrable === 'deferred' };

/**
 * A deferrable constraint is checked like any other, and only a check that fails is kept and repeated. One that
 * succeeds is final: its reads are locked or validated, and a later write of the transaction has checks of its own.
 *
 * Invariants:
 * D1. A transaction commits only while it has no pending violation.
 * D2. A queue only grows, and not while it is read, so the list of any savepoint stays valid.
 */
export class DeferredConstraints implements TransactionConstraints {
  modes: ConstraintModes = initialModes;
  redact: TransactionConstraints['redact'];
  pending: PendingViolations | undefined;
  readonly #host: ConstraintHost;
  readonly #queues: ActionQueue<DeferredAction>[] = [];
  /** The queue that takes the next spill. */
  #queue: ActionQueue<DeferredAction> | undefined;
  readonly #spilledActions: DeferredAction[] = [];
  /** The number of rows that were ever spilled, which gives each its position. */
  #spilledRows = 0;

  constructor(host: ConstraintHost) {
    this.#host = host;
  }

  get hasPending(): boolean {
    return this.pending !== undefined;
  }

  involves(name: string): boolean {
    return this.#items()
      .flatMap((item) => ('queue' in item ? item.actions : item.action))
      .some(({ table, referenced }) => table.name === name || referenced === name);
  }

  tryDefer(action: DeferredAction, { collection, before, after }: WrittenRow): boolean {
    if (!this.modes.isDeferred(action)) return false;
    const row = { action, collection, before, after, line: 0 };
    this.#host.mustFit(bytesOf(row), 0);
    this.pending = withItem(this.pending, row);
    return true;
  }

  /** Moves the rows to a temporary file if they take a share of the transaction's limits. */
  spillAbove(share: number): Promise<void> | undefined {
    const bytes = this.pending?.bytes ?? 0;
    if (bytes === 0 || this.#host.shareOf(0, bytes, 0) < share) return undefined;
    const rows: DeferredRow[] = [];
    let older = this.pending;
    for (; older !== undefined && !('queue' in older.item); older = older.older)
      rows.push(older.item);
    if (this.#queue === undefined) {
      this.#queue = new ActionQueue(this.#host);
      this.#queues.push(this.#queue);
    }
    const queue = this.#queue;
    const from = this.#spilledRows;
    const actions = new Set<DeferredAction>();
    for (const row of rows.reverse()) {
      const action = this.#shared(row.action);
      actions.add(action);
      queue.add({ ...row, action, line: this.#spilledRows++ });
    }
    this.pending = withItem(older, { queue, from, to: this.#spilledRows, actions: [...actions] });
    return queue.spillAbove(0);
  }

  async check(which: 'all' | 'immediate'): Promise<void> {
    const { pending } = this;
    const isDue = (action: DeferredAction): boolean =>
      which === 'all' || !this.modes.isDeferred(action);
    try {
      // The writes of triggers can defer more.
      for (let round = 1; await this.#runDue(isDue); round++)
        if (round === roundsMax)
          throw themisError('LIMIT_EXCEEDED', {
            message: 'deferred triggers keep firing each other',
            details: { sqlstate: '54001' },
          });
    } catch (error) {
      this.pending = pending;
      throw error;
    }
  }

  close(): void {
    for (const queue of this.#queues.splice(0)) queue.close();
  }

  /** Returns whether a trigger has fired. */
  async #runDue(isDue: (action: DeferredAction) => boolean): Promise<boolean> {
    const items = this.#items();
    const due = select(items, isDue);
    this.pending = select(items, (action) => !isDue(action)).reduce(withItem, undefined);
    this.#queue = undefined;
    let hasFired = false;
    for await (const rows of rowsOf(due))
      for (const row of rows) {
        const { action, collection } = row;
        hasFired ||= action.isTrigger === true;
        if (action.isTrigger === true) await action.run(row);
        else
          await this.#host.runChecks([() => action.run(row)]).catch((error: unknown) => {
            throw this.redact?.(error, collection) ?? error;
          });
      }
    return hasFired;
  }

  #shared(action: DeferredAction): DeferredAction {
    const known = this.#spilledActions.find(
      ({ table, name, variant }) =>
        table === action.table && name === action.name && variant === action.variant,
    );
    if (known === undefined) this.#spilledActions.push(action);
    return known ?? action;
  }

  /** Oldest first. */
  #items(): Item[] {
    const items: Item[] = [];
    for (let list = this.pending; list !== undefined; list = list.older) items.push(list.item);
    return items.reverse();
  }
}

function bytesOf(item: Item): number {
  if ('queue' in item) return 0;
  return rowBytes + (item.before?.byteLength ?? 0) + (item.after?.byteLength ?? 0);
}

function withItem(older: PendingViolations | undefined, item: Item): PendingViolations | undefined {
  return { item, older, bytes: (older?.bytes ?? 0) + bytesOf(item) };
}

function select(items: readonly Item[], test: (action: DeferredAction) => boolean): Item[] {
  return items.flatMap((item): Item[] => {
    if (!('queue' in item)) return test(item.action) ? [item] : [];
    return item.actions.some(test) ? [{ ...item, actions: item.actions.filter(test) }] : [];
  });
}

/** Reads each queue once. It can also hold rows that a rollback has discarded, and after a failed spill some rows twice. */
async function* rowsOf(items: readonly Item[]): AsyncIterable<readonly DeferredRow[]> {
  const spilled = items.filter((item) => 'queue' in item);
  for (const queue of new Set(spilled.map((each) => each.queue))) {
    const ranges = spilled.filter((each) => each.queue === queue).reverse();
    let next = 0;
    const isPending = ({ action, line }: DeferredRow): boolean => {
      if (line < next) return false;
      next = line + 1;
      while (ranges.length > 0 && ranges.at(-1)!.to <= line) ranges.pop();
      const range = ranges.at(-1);
      return range !== undefined && range.from <= line && range.actions.includes(action);
    };
    for await (const rows of queue.spilledRows()) yield rows.filter(isPending);
  }
  yield items.filter((item): item is DeferredRow => !('queue' in item));
}
