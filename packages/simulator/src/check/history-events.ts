import type { Process } from './history/history.ts';
import type { Step, Transaction } from './list-append/transaction.ts';
import type { RegisterInput, RegisterOperation, RegisterOutput } from './register.ts';

/** A recorded history, of register operations and of transactions. Either list may be empty. */
export interface History {
  readonly operations: readonly RegisterOperation[];
  readonly transactions: readonly Transaction[];
}

/**
 * One recorded event of a client. Each process alternates between an invocation and its end. An invocation
 * without an end has an unknown outcome. Either the events of all processes are listed in the order in which
 * they happened, or every event has a `time` from a common clock. In the second case, only the events within
 * each process need to be in order.
 */
export type HistoryEvent = InvokeEvent | EndEvent;

export type InvokeEvent = InvokeOperation | InvokeTransaction;

interface InvokeOperation extends EventBase {
  readonly type: 'invoke';
  readonly key: string;
  readonly input: RegisterInput;
}

interface InvokeTransaction extends EventBase {
  readonly type: 'invoke';
  /**
   * The planned steps, in which reads have no values yet. If the appends are not known in advance, an
   * `unknown` end event must list them.
   */
  readonly steps: readonly Step[];
}

export type EndEvent = EventBase &
  (
    | { readonly type: 'ok'; readonly output: RegisterOutput }
    | { readonly type: 'ok'; readonly steps: readonly Step[] }
    | { readonly type: 'failed' | 'unknown'; readonly steps?: readonly Step[] | undefined }
  );

interface EventBase {
  readonly process: Process;
  readonly time?: number | undefined;
}

/** Thrown when the events of a history contradict each other. */
export class HistoryError extends Error {
  override readonly name = 'HistoryError';
}

/**
 * Builds a history from its events. `nameOf` names an event in error messages, by default by its 1-based
 * number.
 *
 * @throws HistoryError if the events contradict each other.
 */
export function pairEvents(
  events: readonly HistoryEvent[],
  nameOf: (at: number) => string = (at) => `event ${at + 1}`,
): History {
  const open = new Map<Process, { event: InvokeEvent; call: number }>();
  const operations: RegisterOperation[] = [];
  const transactions: Transaction[] = [];
  const add = (invoke: InvokeEvent, call: number, end: EndEvent, returned: number): void => {
    if ('input' in invoke) operations.push(makeOperation(invoke, call, end, returned));
    else transactions.push(makeTransaction(invoke, call, end, returned));
  };
  const isTimed = events[0]?.time !== undefined;
  events.forEach((event, at) => {
    const fail = (reason: string): never => {
      throw new HistoryError(`${nameOf(at)}: ${reason}`);
    };
    if ((event.time !== undefined) !== isTimed) fail('either all events have a time or none');
    const time = event.time ?? at + 1;
    const invoked = open.get(event.process);
    if (event.type === 'invoke') {
      if (invoked !== undefined) fail(`process ${event.process} has not ended what it invoked`);
      open.set(event.process, { event, call: time });
      return;
    }
    if (invoked === undefined) return fail(`process ${event.process} has invoked nothing`);
    if (time < invoked.call) fail('ends before it was invoked');
    if (event.type === 'ok' && 'output' in event !== 'input' in invoked.event) {
      fail('an operation ends with an output, a transaction with steps');
    }
    open.delete(event.process);
    add(invoked.event, invoked.call, event, time);
  });
  for (const [process, { event, call }] of open) {
    add(event, call, { type: 'unknown', process }, Number.POSITIVE_INFINITY);
  }
  return { operations: operations.sort(byCall), transactions: transactions.sort(byCall) };
}

const byCall = (a: { call: number }, b: { call: number }): number => a.call - b.call;

function makeOperation(
  { process, key, input }: InvokeOperation,
  call: number,
  end: EndEvent,
  time: number,
): RegisterOperation {
  const returned = end.type === 'unknown' ? Number.POSITIVE_INFINITY : time;
  if (end.type !== 'ok') {
    return { process, key, input, call, returned, outcome: { type: end.type } };
  }
  const { output } = end as { output: RegisterOutput };
  return { process, key, input, call, returned, outcome: { type: 'ok', output } };
}

function makeTransaction(
  invoke: InvokeTransaction,
  call: number,
  end: EndEvent,
  time: number,
): Transaction {
  const steps = ('steps' in end ? end.steps : undefined) ?? invoke.steps;
  const returned = end.type === 'unknown' ? Number.POSITIVE_INFINITY : time;
  const outcome = end.type === 'ok' ? 'committed' : end.type;
  return { process: invoke.process, call, returned, outcome, steps };
}

/** The events of a history, sorted by time. The operations of one process must not overlap. */
export function eventsOf({ operations, transactions }: History): HistoryEvent[] {
  const items = [...operations, ...transactions].sort(byCall);
  const events = items.flatMap((item, rank) =>
    [invokeEvent(item), endEvent(item)].map((event) => ({ event, rank })),
  );
  // If one operation of a process ends at the time the next begins, the end comes first.
  events.sort((a, b) => a.event.time! - b.event.time! || a.rank - b.rank);
  return events.map(({ event }) => event);
}

function invokeEvent(item: RegisterOperation | Transaction): HistoryEvent {
  const { process, call: time } = item;
  if ('input' in item) return { type: 'invoke', process, time, key: item.key, input: item.input };
  const steps = item.steps.map((step): Step => {
    return step.type === 'read' ? { type: 'read', key: step.key } : step;
  });
  return { type: 'invoke', process, time, steps };
}

function endEvent(item: RegisterOperation | Transaction): HistoryEvent {
  const { process, call, returned } = item;
  const time = Number.isFinite(returned) ? returned : call;
  if ('input' in item) {
    const { outcome } = item;
    return outcome.type === 'ok'
      ? { type: 'ok', process, time, output: outcome.output }
      : { type: outcome.type, process, time };
  }
  const { outcome, steps } = item;
  if (outcome === 'committed') return { type: 'ok', process, time, steps };
  return { type: outcome, process, time, steps };
}
