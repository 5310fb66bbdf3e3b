import {
  type Awaitable,
  type Task,
  andThen,
  awaited,
  isThemisError,
  noItems,
  perform,
} from '@themisdb/base';
import { type ParsedStatement, sqlError, sqlstateOf } from '@themisdb/sql';
import type { Transaction } from '@themisdb/storage';
import type { CodeSession } from '../routines/call-stack.ts';
import { prepareCall } from '../routines/call-statements.ts';
import type { Preparer, SessionStatement } from '../statement/portal.ts';
import type { AdHocStatement } from '../statement/statement-cache.ts';
import {
  type Declared,
  type PreparedStatement,
  type StatementScope,
  prepareShared,
  prepareStatement,
} from '../statement/statement.ts';
import { mustBeAllowedForBrowsers } from './browser-statements.ts';
import { type CommandTarget, emptyStatement, prepareCommand } from './session-commands.ts';

/** Binding a larger tree takes so long that planning must not follow in the same turn of the event loop. */
const largeTreeBytes = 2 ** 20;

/** The session for which statements are prepared. */
type PreparerOwner = CommandTarget &
  CodeSession &
  StatementScope & {
    /** See `SqlSession.work`. */
    work<Result>(work: () => Awaitable<Result>): Awaitable<Result>;
    /** Charges memory until the present work ends. */
    chargeTransient(bytes: number, what: string): void;
  };

/** Turns the texts of a session into statements: it parses them, and has their parameters and columns determined. */
export class StatementPreparer implements Preparer {
  readonly #session: PreparerOwner;

  constructor(session: PreparerOwner) {
    this.#session = session;
  }

  /** Like `prepare`, for a statement that is used once. It can share its plan with those that have other literals. */
  prepareOnce(text: string, declared: Declared): Awaitable<SessionStatement> {
    if (declared.length > 0) return this.prepare(text, declared);
    return this.#session.work(() => perform(this.#prepareOnce(text)));
  }

  *#prepareOnce(text: string): Task<SessionStatement> {
    const all = yield* awaited(
      this.parse(text, this.#session.engine.cache.parseAdHoc(text, this.#session.roles.current)),
    );
    if (all.length > 1) throw severalCommands();
    return yield* awaited(this.prepareAdHoc(text, all, 0));
  }

  /** Prepares one of the statements of a text, by means of its template if it can. See statement/shapes/shape.ts. */
  prepareAdHoc(
    source: string,
    all: readonly AdHocStatement[],
    index: number,
    declared: Declared = noItems,
  ): Awaitable<SessionStatement> {
    return all.length === 1 && all[0]!.template === undefined
      ? this.prepareParsed(source, all[0], declared)
      : perform(this.#prepareByTemplate(source, all, index, declared));
  }

  *#prepareByTemplate(
    source: string,
    all: readonly AdHocStatement[],
    index: number,
    declared: Declared,
  ): Task<SessionStatement> {
    const given = all[index];
    const hasOwnTree = given?.template === undefined;
    const prepareAsWritten = (): Awaitable<SessionStatement> =>
      andThen(hasOwnTree ? all : this.parse(source), (written) =>
        this.prepareParsed(source, written[index], declared),
      );
    // The statements of a script that was parsed as a whole can still share plans.
    const parsed =
      hasOwnTree && all.length > 1 ? yield* this.#session.engine.cache.withTemplate(given!) : given;
    const template = parsed?.template;
    if (parsed === undefined || template === undefined) return yield* awaited(prepareAsWritten());
    this.#session.mustBeUsable(parsed);
    let prepared: PreparedStatement | undefined;
    try {
      prepared = yield* awaited(
        this.#withCatalog((transaction) =>
          prepareShared(this.#session, parsed, template, transaction),
        ),
      );
    } catch (error) {
      if (!isThemisError(error)) throw error;
      const asWritten = yield* awaited(prepareAsWritten());
      if (/^(0A|42)/.test(sqlstateOf(error))) template.decline();
      return asWritten;
    }
    if (prepared === undefined) return yield* awaited(prepareAsWritten());
    return { source, parsed, prepared, isSessionCommand: false, prepareAsWritten };
  }

  /** Prepares a statement with the catalog that it is going to see. At READ COMMITTED, that is this node's newest. */
  #withCatalog<Result>(
    prepare: (transaction: Transaction | undefined) => Awaitable<Result>,
  ): Awaitable<Result> {
    const { block } = this.#session;
    return block.catalogSource === undefined ? prepare(undefined) : block.use(prepare);
  }

  /** The trees of a long text are charged until the present work ends. */
  parse(
    text: string,
    parsing: Awaitable<readonly AdHocStatement[]> = this.#session.engine.cache.parse(
      text,
      this.#session.roles.current,
    ),
  ): Awaitable<readonly AdHocStatement[]> {
    if (!(parsing instanceof Promise)) return parsing;
    return this.#session.access.caller.wait(parsing).then((all) => {
      this.#session.chargeTransient(
        all.reduce((sum, { treeBytes = 0 }) => sum + treeBytes, 0),
        'syntax trees',
      );
      // The replies of the parser's thread can follow each other within one turn of the event loop.
      return andThen(this.#session.access.admit(), () => all);
    });
  }

  /** Prepares a text of at most one statement. */
  prepare(text: string, declared: Declared): Awaitable<SessionStatement> {
    return this.#session.work(() => perform(this.#prepareOnly(text, declared)));
  }

  *#prepareOnly(text: string, declared: Declared): Task<SessionStatement> {
    const [parsed, second] = yield* awaited(this.parse(text));
    if (second !== undefined) throw severalCommands();
    return yield* awaited(this.prepareParsed(text, parsed, declared));
  }

  prepareParsed(
    source: string,
    parsed: ParsedStatement | undefined,
    declared: Declared,
  ): Awaitable<SessionStatement> {
    this.#session.mustBeUsable(parsed);
    if (parsed !== undefined) mustBeAllowedForBrowsers(this.#session.access, parsed);
    const command =
      parsed === undefined
        ? emptyStatement
        : prepareCommand(this.#session, source, parsed, declared);
    const prepare = (transaction: Transaction | undefined): Awaitable<PreparedStatement> =>
      prepareCall(this.#session, parsed!, declared, transaction) ??
      prepareStatement(this.#session, parsed!, declared, transaction);
    const preparing = command ?? this.#withCatalog(prepare);
    const isLarge = (parsed?.treeBytes ?? 0) > largeTreeBytes;
    return andThen(isLarge ? this.#pausingAfter(preparing) : preparing, (prepared) => ({
      source,
      parsed,
      prepared,
      isSessionCommand: command !== undefined,
    }));
  }

  async #pausingAfter<Result>(work: Awaitable<Result>): Promise<Result> {
    const result = await work;
    await this.#session.access.timeSlice().pause();
    return result;
  }
}

function severalCommands(): Error {
  return sqlError('42601', 'cannot insert multiple commands into a prepared statement');
}
