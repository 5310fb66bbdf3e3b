import type { Lease } from '@themisdb/base';
import { sqlError } from '@themisdb/sql';
import type { SessionStatement } from '../statement/portal.ts';

/** An estimate of the memory that the tree and the plan of a statement take. */
const statementBytes = ({ source }: SessionStatement): number => 2_048 + 64 * source.length;

/** The prepared statements of a session, by name. The unnamed statement has the empty name. */
export class StatementRegistry {
  readonly #statements = new Map<string, SessionStatement>();
  readonly #memory: Lease;

  constructor(memory: Lease) {
    this.#memory = memory;
  }

  add(name: string, statement: SessionStatement): void {
    if (name === '') return void this.#statements.set(name, statement);
    if (this.#statements.has(name))
      throw sqlError('42P05', `prepared statement "${name}" already exists`);
    if (!this.#memory.tryAdd(statementBytes(statement) + 2 * name.length))
      throw sqlError('53200', 'out of memory for prepared statements', {
        hint: 'Close some with DEALLOCATE.',
      });
    this.#statements.set(name, statement);
  }

  named(name: string): SessionStatement {
    const statement = this.#statements.get(name);
    if (statement !== undefined) return statement;
    throw sqlError(
      '26000',
      `${name === '' ? 'unnamed prepared statement' : `prepared statement "${name}"`} does not exist`,
    );
  }

  /** Without a name, closes all named statements. */
  close(name?: string): void {
    if (name === undefined)
      return this.#statements.forEach((_, each) => each === '' || this.close(each));
    const statement = this.#statements.get(name);
    if (statement !== undefined && name !== '')
      this.#memory.add(-statementBytes(statement) - 2 * name.length);
    this.#statements.delete(name);
  }
}
