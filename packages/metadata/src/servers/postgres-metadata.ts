import { randomUUID } from 'node:crypto';
import type { Pool, QueryResult } from 'pg';
import type { MetadataEntry, MetadataStore } from '../contract.ts';
import { badUrl, callServer, escapeHint } from './errors.ts';

const sql = {
  // Without the lock, nodes that create the table concurrently violate the unique indexes of
  // PostgreSQL's catalog.
  create: `SELECT pg_advisory_xact_lock(hashtext('themis_metadata'));
    CREATE TABLE IF NOT EXISTS themis_metadata (key text PRIMARY KEY, value text NOT NULL, revision text NOT NULL)`,
  select: `SELECT standby, value, revision
    FROM pg_is_in_recovery() AS standby LEFT JOIN themis_metadata ON key = $1`,
  insert:
    'INSERT INTO themis_metadata (key, value, revision) VALUES ($1, $2, $3) ON CONFLICT DO NOTHING',
  update: 'UPDATE themis_metadata SET value = $2, revision = $3 WHERE key = $1 AND revision = $4',
};

const undefinedTable = '42P01';

interface Row {
  readonly standby: boolean;
  readonly value: string;
  /** Null for an absent key. */
  readonly revision: string | null;
}

/**
 * A metadata store in a PostgreSQL table. Each call is one statement on one row. Revisions are random,
 * so they are not reused after a restore.
 */
export class PostgresMetadata implements MetadataStore {
  readonly description: string;
  readonly #url: string;
  readonly #timeoutMs: number;
  #pool: Promise<Pool> | undefined;
  #isClosed = false;

  constructor(url: string, timeoutMs: number) {
    this.description = `PostgreSQL at ${endpointOf(url)}`;
    this.#url = url;
    this.#timeoutMs = timeoutMs;
  }

  get(key: string): Promise<MetadataEntry | undefined> {
    return callServer(this.description, this.#timeoutMs, async () => {
      const { standby, value, revision } = (await this.#query(sql.select, [key])).rows[0]!;
      if (standby)
        throw new Error('it is a standby, and only the primary is sure to be up to date');
      return revision === null ? undefined : { value, revision };
    });
  }

  put(key: string, value: string, expected: string | undefined): Promise<string | undefined> {
    return callServer(this.description, this.#timeoutMs, async () => {
      const revision = randomUUID();
      const { rowCount } = await (expected === undefined
        ? this.#query(sql.insert, [key, value, revision])
        : this.#query(sql.update, [key, value, revision, expected]));
      return rowCount === 1 ? revision : undefined;
    });
  }

  async close(): Promise<void> {
    if (this.#isClosed) return;
    this.#isClosed = true;
    await (await this.#pool)?.end();
  }

  async #query(statement: string, values: string[]): Promise<QueryResult<Row>> {
    if (this.#isClosed) throw new Error('the connection was closed');
    const pool = await (this.#pool ??= this.#makePool());
    try {
      return await pool.query<Row>(statement, values);
    } catch (error) {
      if ((error as { code?: string }).code !== undefinedTable) throw error;
      await pool.query(sql.create);
      return pool.query<Row>(statement, values);
    }
  }

  async #makePool(): Promise<Pool> {
    const { default: pg } = await import('pg');
    const pool = new pg.Pool({
      connectionString: this.#url,
      fallback_application_name: 'themisdb',
      max: 2,
      allowExitOnIdle: true,
      // These timeouts evict unresponsive connections from the pool.
      connectionTimeoutMillis: this.#timeoutMs,
      query_timeout: this.#timeoutMs,
    });
    // The pool drops an idle connection that breaks; queries report their own errors.
    return pool.on('error', () => undefined);
  }
}

function endpointOf(text: string): string {
  const url = URL.canParse(text) ? new URL(text) : undefined;
  // An @ after the host indicates an unescaped password, part of which was parsed as the host.
  if (
    !url?.hostname ||
    url.hostname.includes(',') ||
    `${url.pathname}${url.search}${url.hash}`.includes('@')
  ) {
    throw badUrl(`must be postgres://user:password@host:port/database; ${escapeHint}`);
  }
  return `${url.hostname}:${url.port || 5432}`;
}
