import { Buffer } from 'node:buffer';
import pg from 'pg';

/** The part of the driver's connection that its types leave out. */
interface CopyConnection {
  sendCopyFromChunk(chunk: Buffer): void;
  endCopyFrom(): void;
}

/** A connection to PostgreSQL that describes outcomes as `TestConnection` does. */
export class ReferenceConnection {
  /** Whether the transaction has failed, and waits for its rollback. */
  isAborted = false;
  readonly #client: pg.Client;

  constructor(client: pg.Client) {
    this.#client = client;
  }

  /** See `TestConnection.query`. */
  query(text: string, input: Iterable<string> = []): Promise<string> {
    let rows: string[] | undefined;
    let outcome = '';
    return new Promise((resolve, reject) => {
      const query = {
        submit: (connection: pg.Connection) => {
          connection.once('readyForQuery', ({ status }: { status: string }) => {
            this.isAborted = status === 'E';
            resolve(outcome);
          });
          connection.query(text);
        },
        handleRowDescription: () => void (rows = []),
        handleDataRow: ({ fields }: { fields: (string | null)[] }) => rows!.push(fields.join('|')),
        handleCommandComplete(tag: { text: string }) {
          outcome = rows?.sort().join(', ') ?? tag.text;
          rows = undefined;
        },
        handleCopyInResponse(connection: CopyConnection) {
          for (const chunk of input) connection.sendCopyFromChunk(Buffer.from(chunk));
          connection.endCopyFrom();
        },
        handleError(error: Error) {
          if (error instanceof pg.DatabaseError && error.severity === 'ERROR')
            outcome = `ERROR ${error.code}`;
          else reject(error);
        },
        handleEmptyQuery() {},
        handleReadyForQuery() {},
      };
      this.#client.query(query);
    });
  }

  /** Ends the transaction, and forgets the state of the session. */
  async discard(): Promise<void> {
    await this.#client.query('ROLLBACK');
    await this.#client.query('DISCARD ALL');
  }

  /** Empties the database, which is much faster than creating another, and drops the schema `other` and the role `writer`. */
  async reset(): Promise<void> {
    await this.discard();
    await this.#client
      .query(`DROP SCHEMA IF EXISTS public, other CASCADE; DROP ROLE IF EXISTS writer;
      CREATE SCHEMA public; GRANT USAGE ON SCHEMA public TO PUBLIC`);
  }
}
