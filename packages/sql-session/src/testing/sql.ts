import { Cancellation, isThemisError, type Value } from '@themisdb/base';
import {
  embeddedCaller,
  Session,
  unrestricted,
  type OpenDatabase,
  type Principal,
} from '@themisdb/database';
import { temporarySchemaName } from '@themisdb/models';
import { loadSqlParser, toSqlError } from '@themisdb/sql';
import type { Transaction } from '@themisdb/storage';
import { changeSchema } from '../session/run-sql.ts';
import { prepareStatement, sqlCatalogOf, type SqlScope } from '../statement/statement.ts';

// Compiling WebAssembly takes real time, which simulated time does not wait for.
const parser = await loadSqlParser();

/** The result of a statement in text form, as a client receives it. */
export interface SqlOutcome {
  /** The name and type oid of each column. */
  readonly columns?: readonly string[];
  readonly rows?: readonly (readonly (string | null)[])[];
  readonly tag?: string;
  readonly sqlstate?: string;
  readonly message?: string;
}

/** Runs statements one at a time, without a connection. */
export class TestSql {
  readonly scope: SqlScope;

  constructor(
    database: OpenDatabase,
    principal: Principal = unrestricted,
    namespace: string = 'default',
  ) {
    const session = new Session(database, embeddedCaller(namespace, principal));
    const { clock, random } = database.env;
    const settings = new Map([['timezone', 'UTC']]);
    const names = {
      session,
      temporarySchema: temporarySchemaName(1, '0'.repeat(16)),
      setting: (name: string) => settings.get(name.toLowerCase()),
    };
    this.scope = {
      ...names,
      setSetting: (name, value) => void settings.set(name.toLowerCase(), value),
      settings: () => settings,
      backendPid: 1,
      notice() {},
      context: {
        timeZone: 'UTC',
        nowMs: clock.nowMs(),
        clockMs: () => clock.nowMs(),
        random: () => random.float(),
        charge() {},
        catalog: sqlCatalogOf(names),
      },
    };
  }

  /** @param params In text form. */
  async outcome(
    text: string,
    params: readonly (string | null)[] = [],
    transaction?: Transaction,
  ): Promise<SqlOutcome> {
    const { context } = this.scope;
    try {
      const statement = parser.parse(text)[0]!;
      const prepared = await prepareStatement(this.scope, statement, [], transaction);
      const values = params.map((each, i): Value =>
        each === null ? null : prepared.parameterTypes[i]!.input(each, context),
      );
      const signal = new Cancellation();
      const result = await (prepared.kind === 'ddl'
        ? changeSchema(this.scope, statement.tree, signal, (own) =>
            prepared.execute(values, { transaction: own, signal }),
          )
        : prepared.execute(values, { transaction, signal }));
      const columns = prepared.columns ?? [];
      const rows: (string | null)[][] = [];
      for (let batch = await result.next(); batch !== undefined; batch = await result.next())
        for (const row of batch)
          rows.push(
            row.map((value, i) =>
              value === null ? null : columns[i]!.type.output(value, context),
            ),
          );
      return {
        columns: columns.map(({ name, type }) => `${name} ${type.oid}`),
        rows,
        tag: result.commandTag,
      };
    } catch (error) {
      if (!isThemisError(error)) throw new Error(text, { cause: error });
      const { sqlstate, message } = toSqlError(error);
      return { sqlstate, message };
    }
  }

  /** Runs statements that must succeed, and returns the rows of the last one, with `|` between the values. */
  async rows(...texts: readonly string[]): Promise<string[]> {
    let last: SqlOutcome = {};
    for (const text of texts) {
      last = await this.outcome(text);
      if (last.sqlstate !== undefined) throw new Error(`${text}: ${last.sqlstate} ${last.message}`);
    }
    return last.rows!.map((row) => row.join('|'));
  }
}
