import {
  TimeSlice,
  hasCode,
  isThemisError,
  ThemisError,
  type Awaitable,
  type Env,
  type HeapConsumer,
  type Task,
  type Value,
} from '@themisdb/base';
import { sqlError } from '@themisdb/sql';
import type { Transaction } from '@themisdb/storage';
import { holderOf } from '@themisdb/database';
import type { ValueList } from '@themisdb/query';
import type { SqlSettings } from '../settings/settings.ts';
import type { StatementRunner, RunnerOwner } from '../statement/run-statement.ts';
import type { PortalRegistry } from '../statement/portal-registry.ts';
import type {
  CodeStatement,
  Declared,
  PreparedStatement,
  StatementScope,
} from '../statement/statement.ts';
import type { TransactionBlock } from '../statement/transaction-block.ts';

/** The session in which stored code runs. */
export interface CodeSession extends StatementScope, RunnerOwner {
  readonly engine: StatementScope['engine'];
  readonly block: TransactionBlock;
  readonly portals: PortalRegistry;
  readonly parameters: SqlSettings;
  readonly runner: StatementRunner;
  readonly calls: CallStack;
  /** Prepares a statement such as SET or CALL. Returns undefined for queries and schema changes. */
  prepareCommand(
    parsed: CodeStatement,
    declared: Declared,
    transaction: Transaction,
  ): Awaitable<PreparedStatement> | undefined;
  commit(): Awaitable<void>;
  rollback(): void;
}

/** Returns an empty list for any number of rows, at the expense of the session's user. */
export function makeList({ access }: Pick<CodeSession, 'access'>): ValueList {
  return access.database.queries.makeList(holderOf(access.caller.principal));
}

/** Describes the place at which a function is, for the CONTEXT of an error. */
export interface Place {
  readonly place: string;
}

const depthMax = 300;
/** At every multiple of this depth, a call continues on a new stack of the runtime. */
const depthPerStack = 8;
/** The clock of a simulation stands still during a computation. */
const sliceStepsMax = 10_000;
const contextLengthMax = 2000;

/** The running functions of a session, and their time slice. */
export class CallStack {
  readonly frames: Place[] = [];
  triggerDepth = 0;
  /** The shard key value of the innermost row whose trigger is running. */
  tenant: Value | undefined;
  #cursors = 0;
  readonly #env: Env;
  readonly #session: HeapConsumer;
  readonly #slice: TimeSlice;
  #steps = 0;

  constructor(env: Env, session: HeapConsumer & Pick<CodeSession, 'access'>) {
    this.#session = session;
    this.#env = env;
    this.#slice = TimeSlice.forCaller(env, session.access);
  }

  nextCursorName(): string {
    return `<unnamed portal ${++this.#cursors}>`;
  }

  /** Counts a step. Returns a promise if other work has to run first. */
  step(): Promise<void> | undefined {
    if (++this.#steps < sliceStepsMax && !this.#slice.isOver) return undefined;
    this.#env.heap?.sample(this.#session, this.#env.clock.monotonicMs());
    return this.#slice.pause().then(() => this.#beginSlice());
  }

  #beginSlice(): void {
    this.#steps = 0;
    this.#env.heap?.sample(this.#session, this.#env.clock.monotonicMs());
  }

  /** Runs the body of a function. @throws 54001 */
  *enter<Result>(frame: Place, body: Task<Result>): Task<Result> {
    const { frames } = this;
    if (frames.length >= depthMax)
      throw sqlError('54001', 'stack depth limit exceeded', {
        hint: `Functions and triggers can call each other ${depthMax} levels deep.`,
      });
    if (frames.push(frame) === 1) {
      this.#slice.reset();
      this.#beginSlice();
    }
    try {
      if (frames.length % depthPerStack === 0) yield Promise.resolve();
      return yield* body;
    } catch (error) {
      throw withContext(error, frame.place);
    } finally {
      frames.pop();
    }
  }

  get context(): string {
    return this.frames
      .map(({ place }) => place)
      .reverse()
      .join('\n');
  }
}

/** Whether an error belongs to the code. Any other makes the server repeat or end the statement, and no handler sees it. */
export function isErrorOfCode(error: unknown): error is ThemisError {
  return (
    isThemisError(error) &&
    !error.retryable &&
    !hasCode(
      error,
      'WRITE_CONFLICT',
      'TRANSACTION_ENDED',
      'UNKNOWN_OUTCOME',
      'STORE_FAILED',
      'INTERNAL',
    )
  );
}

/** Adds a line to the CONTEXT of an error. Its location is dropped, because that refers to another text than the client's. */
export function withContext(error: unknown, line: string): unknown {
  if (!isErrorOfCode(error)) return error;
  const {
    code,
    kind,
    message,
    retryable,
    details: { location: _, context, ...details },
  } = error;
  const lines =
    typeof context !== 'string'
      ? line
      : context.length > contextLengthMax
        ? context
        : `${context}\n${line}`;
  return new ThemisError({
    code,
    kind,
    message,
    retryable,
    details: { ...details, context: lines },
  });
}
