import type { ValueObject } from '@themisdb/base';
import { analyzerNames, analyzerOf } from '@themisdb/models';
import { themisError } from '@themisdb/protocol';
import type { AnalyzerInfo } from '@themisdb/catalog';
import { refuseTransaction } from '../collections/collections.ts';
import type { Session } from '../session/session.ts';

/**
 * The custom analyzers of a caller's namespace. An index copies its analyzer's definition, so dropping
 * the analyzer does not affect the index.
 */
export class Analyzers {
  readonly #session: Session;

  constructor(session: Session) {
    this.#session = session;
  }

  /** Sorted by name. */
  list(): readonly AnalyzerInfo[] {
    const { database, namespace } = this.#session;
    database.mustBeOpen();
    return database.store
      .catalog()
      .analyzers(namespace)
      .toSorted((a, b) => (a.name < b.name ? -1 : 1));
  }

  /**
   * Creates an analyzer. `isNew` is false if an identical one already existed.
   *
   * @throws INVALID_ANALYZER, ANALYZER_EXISTS or INVALID_NAME.
   */
  async create(
    name: string,
    definition: ValueObject,
  ): Promise<{ readonly analyzer: AnalyzerInfo; readonly isNew: boolean }> {
    const { database, namespace } = this.#beginChange();
    if (analyzerNames.includes(name)) {
      throw themisError('ANALYZER_EXISTS', { message: `"${name}" is a built-in analyzer` });
    }
    analyzerOf(definition);
    const { store } = database;
    const isNew = store.catalog().findAnalyzer(namespace, name) === undefined;
    return { analyzer: await store.createAnalyzer(namespace, name, definition), isNew };
  }

  /** @throws ANALYZER_NOT_FOUND */
  async drop(name: string): Promise<void> {
    const { database, namespace } = this.#beginChange();
    await database.store.dropAnalyzer(namespace, name);
  }

  #beginChange(): Session {
    refuseTransaction(this.#session);
    this.#session.database.mustBeOpen();
    this.#session.caller.checkDeadline();
    return this.#session;
  }
}
