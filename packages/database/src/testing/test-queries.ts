import { assert, type ValueObject } from '@themisdb/base';
import type { CollectionInfo } from '@themisdb/catalog';
import type { QueryEngine, QueryRun } from '@themisdb/query';
import type { Store } from '@themisdb/storage';
import { embeddedCaller } from '../access/caller.ts';
import { unrestricted } from '../access/principal.ts';
import type { Database } from '../embedded/types.ts';
import { toValue } from '../embedded/values.ts';
import { requestOf, startQuery } from '../queries/run-query.ts';
import { Session } from '../session/session.ts';
import { withDatabase, type TestDatabase } from './test-database.ts';

/** Lets a test replace the session's `authorize`, which sees each transaction of a query. */
type Hooks = Partial<Pick<Session, 'authorize'>>;

/** Runs AQL queries as a request does, each in transactions of its own. */
export class TestQueries {
  readonly store: Store;
  readonly engine: QueryEngine;
  readonly embedded: Database;
  readonly #test: TestDatabase;

  constructor(test: TestDatabase) {
    this.#test = test;
    this.store = test.open.store;
    this.engine = test.open.queries;
    this.embedded = test.database;
  }

  collection(name: string): CollectionInfo {
    return this.store.catalog().find('default', name)!;
  }

  async load(name: string, documents: readonly object[]): Promise<void> {
    await this.store.createCollection('default', { name });
    await this.query(`FOR d IN @documents INSERT d INTO ${name}`, { documents });
  }

  start(text: string, params: object = {}, hooks: Hooks = {}): Promise<QueryRun> {
    const session = new Session(this.#test.open, embeddedCaller('default', unrestricted));
    Object.assign(session, hooks);
    const values = toValue(params, 'params') as ValueObject;
    return startQuery(session, requestOf(session, { text, params: values }));
  }

  async query(text: string, params?: object, hooks?: Hooks): Promise<unknown[]> {
    return await (await this.start(text, params, hooks)).all();
  }
}

/** Runs `body` with an empty database, and checks that no query is left behind. */
export function withQueries(
  shards: number,
  body: (queries: TestQueries) => Promise<void>,
): Promise<void> {
  return withDatabase({ shards }, async (test) => {
    await body(new TestQueries(test));
    assert(test.open.queries.running().length === 0, 'all queries have ended');
    assert(test.open.queries.memory.used === 0, 'all queries have released their memory');
  });
}
