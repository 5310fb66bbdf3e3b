import type { Value, Account } from '@themisdb/base';
import { sqlError, types, untyped } from '@themisdb/sql';
import { statementBytes, type SessionStatement } from '../statement/portal.ts';
import type { PreparedMark } from '../statement/statement-mark.ts';

/** The prepared statements of a session, by name. The unnamed statement has the empty name. */
export class StatementRegistry {
  readonly #statements = new Map<string, SessionStatement>();
  readonly #memory: Account;
  /** All marks since the last `beforeCommand` share this object, so that a mark copies nothing. */
  #marked: PreparedMark | undefined;

  constructor(memory: Account) {
    this.#memory = memory;
  }

  get hasNamed(): boolean {
    return this.#statements.size > Number(this.#statements.has(''));
  }

  add(name: string, statement: SessionStatement): void {
    if (name === '') this.close(name);
    // A driver sends 36 and "36" alike, and an attribute could be either.
    const { parameterTypes, typedLikeAttributes } = statement.prepared;
    const open =
      parameterTypes.findIndex(
        (type, i) =>
          type === untyped || (type === types.text && typedLikeAttributes?.get(i + 1) === 'stored'),
      ) + 1;
    if (open > 0)
      throw sqlError('42P18', `could not determine data type of parameter $${open}`, {
        hint: `An attribute of a document has no fixed type. Cast the parameter, as in $${open}::text, $${open}::integer or $${open}::jsonb.`,
      });
    if (this.#statements.has(name))
      throw sqlError('42P05', `prepared statement "${name}" already exists`);
    this.#memory.charge(statementBytes(statement) + 2 * name.length, 'prepared statements');
    this.#statements.set(name, statement);
  }

  named(name: string): SessionStatement {
    const statement = this.#statements.get(name);
    if (statement !== undefined) return statement;
    throw sqlError(
      '26000',
      `${name === '' ? 'unnamed prepared statement' : `prepared statement "${name}"`} does not exist`,
      { routine: name === '' ? undefined : 'FetchPreparedStatement' },
    );
  }

  mark(): PreparedMark {
    return (this.#marked ??= {});
  }

  /** Undoes the later PREPARE and DEALLOCATE commands, for a statement that is repeated. */
  rollBackTo({ statements }: PreparedMark): void {
    if (statements === undefined) return;
    this.beforeCommand();
    this.close();
    for (const [name, statement] of statements) this.add(name, statement);
  }

  /** Call it before PREPARE and DEALLOCATE. The messages of the protocol never arrive within a statement. */
  beforeCommand(): void {
    if (this.#marked !== undefined) this.#marked.statements = new Map(this.#statements);
    this.#marked = undefined;
  }

  /** The rows of `pg_prepared_statements`. */
  describe(): Record<string, Value>[] {
    return [...this.#statements]
      .filter(([name]) => name !== '')
      .map(([name, { source, parsed, prepared }]) => ({
        name,
        statement: source,
        parameter_types: prepared.parameterTypes.map(({ oid }) => oid),
        from_sql: /^\s*prepare\b/i.test(parsed?.text ?? ''),
      }));
  }

  /** Without a name, closes all named statements. */
  close(name?: string): void {
    if (name === undefined)
      return this.#statements.forEach((_, each) => each === '' || this.close(each));
    const statement = this.#statements.get(name);
    if (statement !== undefined) this.#memory.release(statementBytes(statement) + 2 * name.length);
    this.#statements.delete(name);
  }
}
