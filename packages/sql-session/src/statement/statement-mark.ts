import { noItems } from '@themisdb/base';
import type { SessionMark } from '@themisdb/query';
import { sqlError } from '@themisdb/sql';
import type { SettingsMark } from '../settings/settings.ts';
import type { DrawnValues } from '../system-catalog/functions/sequences.ts';
import type { SessionStatement } from './portal.ts';
import type { BlockMark, BlockOwner, TransactionBlock } from './transaction-block.ts';

/** The prepared statements at the time of the mark. They are copied only before a command changes them. */
export interface PreparedMark {
  statements?: ReadonlyMap<string, SessionStatement>;
}

interface Session extends BlockOwner {
  readonly block: TransactionBlock;
  readonly statements: BlockOwner['statements'] & {
    mark(): PreparedMark;
    rollBackTo(mark: PreparedMark): void;
  };
}

/**
 * The state of a session before a statement that may be repeated. Every layer that repeats one returns to this state first,
 * so that neither the statement nor its stored code can tell that an earlier attempt has run.
 *
 * The mark has all that a savepoint restores in the session, and also `currval`, the prepared statements and the counts of advisory locks. Only notices
 * and the values of sequences are not taken back, except for `SessionSequences.reusable`. Nor can an older cursor be rewound, so an attempt that has used one is the last.
 */
export class StatementMark implements SessionMark {
  readonly #session: Session;
  readonly #settings: SettingsMark;
  readonly #drawn: DrawnValues;
  readonly #drawCount: number;
  readonly #lastAdvisoryCall: object;
  readonly #block: BlockMark;
  readonly #prepared: PreparedMark;
  readonly #usedCursor: () => string | undefined;
  /** Each releases the advisory locks of an abandoned attempt, unless a later one has taken them again. */
  #releases: readonly (() => void)[] = noItems;
  #hasAttempted = false;

  constructor(session: Session) {
    this.#session = session;
    this.#settings = session.parameters.mark();
    this.#drawn = session.sequences.markDrawn();
    this.#drawCount = session.sequences.reusable?.values.length ?? 0;
    this.#lastAdvisoryCall = session.advisoryLocks.lastCall;
    this.#block = session.block.markWithoutLocks();
    this.#prepared = session.statements.mark();
    this.#usedCursor = session.portals.markPositions();
  }

  beginAttempt(): void {
    if (this.#hasAttempted) this.#rewind();
    this.#hasAttempted = true;
  }

  #rewind(): void {
    const cursor = this.#usedCursor();
    if (cursor !== undefined)
      throw sqlError(
        '40001',
        `the statement met a concurrent change, and cannot run again because it has used cursor "${cursor}"`,
        { hint: 'Retry the transaction, or lock the rows before the statement.' },
      );
    const { block, parameters, statements, sequences, advisoryLocks } = this.#session;
    block.rollBackSession(this.#block);
    parameters.rollBackTo(this.#settings);
    statements.rollBackTo(this.#prepared);
    sequences.restoreDrawn(this.#drawn);
    sequences.reusable?.rewind(this.#drawCount);
    this.#releases = [...this.#releases, advisoryLocks.undoCalls(this.#lastAdvisoryCall)];
  }

  end(): void {
    for (let i = 0; i < this.#releases.length; i++) this.#releases[i]!();
  }
}
