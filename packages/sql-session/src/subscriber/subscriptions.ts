// The job that runs a subscription, on the leader of shard 1.
//
// 1. Copy the tables that have no copy yet from the snapshot of a temporary slot. Each is loaded in a transaction that also
//    records the LSN of that snapshot. The subscription's own slot is older.
// 2. Stream from that slot, and skip the changes that a table's copy has. One local transaction applies one or more whole
//    transactions, and records their end in the origin. This is the commit point.
// 3. Confirm the origin to the publisher.
//
// After a failure of either side, the next attempt repeats step 1 for the remaining tables, and resumes at the origin.
//
// Invariants:
// S1. A transaction commits only if the record that it advances is as the attempt last saw it, so nothing is applied twice.
// S2. The publisher is told no LSN that is not recorded, so nothing is lost.
import { Cancellation, isThemisError, toHex } from '@themisdb/base';
import { backgroundWorker, type JobAttempt, type JobType } from '@themisdb/database';
import { databaseEntryName, type Catalog, clusterRoleOf, oidOfCollection } from '@themisdb/catalog';
import {
  decodeLogical,
  encodeStatusUpdate,
  formatLsn,
  parseLsn,
  type LogicalMessage,
  type Lsn,
  type RelationMessage,
} from '@themisdb/pgwire';
import { qualifiedName, quoteIdentifier, quoteLiteral, sqlError, toSqlError } from '@themisdb/sql';
import { messagesOf, type RemoteConnection } from '../replication/publisher.ts';
import {
  changeRecord,
  readRecords,
  type SubscribedTable,
  type SubscriptionSource,
  type SubscriptionStatus,
} from '../replication/records.ts';
import type { SqlEngine } from '../session/engine.ts';
import { SqlSession } from '../session/session.ts';
import { databaseOf } from '../system-catalog/databases.ts';
import { allSubscriptions, detachedSubscription } from '../system-catalog/publications.ts';
import { Applier } from './applier.ts';

type Request = ReturnType<typeof allSubscriptions>[number];

const tickMs = 250;
/** A local transaction takes no further remote one once it has this many rows. */
const rowsPerCommit = 2000;
/** Without changes, the origin advances this often. */
const idleCommitMs = 1000;
const silentMsMax = 60_000;
const refreshHint = 'Run ALTER SUBSCRIPTION … REFRESH PUBLICATION.';
const settings = Object.entries({
  session_replication_role: 'replica',
  default_transaction_isolation: 'read committed',
  default_transaction_read_only: 'off',
  statement_timeout: '0',
  lock_timeout: '0',
  idle_in_transaction_session_timeout: '0',
  datestyle: 'ISO',
  search_path: '',
});

export function subscriptionJobs(engine: SqlEngine): JobType<Request> {
  const enabled = new WeakMap<Catalog, readonly Request[]>();
  return {
    name: 'subscription',
    isConcurrent: true,
    whyUncancellable: 'use ALTER SUBSCRIPTION … DISABLE or DROP SUBSCRIPTION',
    describe: ({ namespace, name }) => `follow the subscription ${name} of ${namespace}`,
    subjectsOf: ({ namespace }) => [{ namespace }],
    pending() {
      const catalog = engine.database.store.catalog();
      if (clusterRoleOf(catalog) !== 'primary') return [];
      if (!enabled.has(catalog))
        enabled.set(
          catalog,
          allSubscriptions(catalog).filter(({ isEnabled }) => isEnabled),
        );
      return enabled.get(catalog)!;
    },
    resume: (attempt) => new Subscriber(engine, attempt).run(),
  };
}

const nameOf = ({ schema, name }: Pick<SubscribedTable, 'schema' | 'name'>): string =>
  qualifiedName(name, schema);

class Subscriber {
  readonly #sql: SqlSession;
  readonly #attempt: JobAttempt<Request>;
  readonly #subscription: Request;
  readonly #applier: Applier;
  readonly #end: Cancellation;
  readonly #relations = new Map<number, RelationMessage>();
  /** By the oid of the local table. */
  readonly #copiedLsns = new Map<number, Lsn>();
  /** The oids of the local tables, by those of the publisher's. */
  readonly #localOids = new Map<number, number>();
  /** See `Origin`. */
  #commitEndLsn: Lsn | undefined;
  #source!: SubscriptionSource;
  /** Set once the stream has begun. */
  #streaming: RemoteConnection | undefined;
  #status: SubscriptionStatus | undefined;
  #recorded = { lsn: 0n, atMs: -Infinity };
  /** The end of the last whole transaction that was received. */
  #received = { lsn: 0n, timeMs: 0 };
  /** The commit LSN of the remote transaction that is being received. */
  #current: Lsn | undefined;
  #rows = 0;
  #transactions = 0;
  #hasRecovered = false;
  #waitingSinceMs = Infinity;

  constructor(engine: SqlEngine, attempt: JobAttempt<Request>) {
    this.#attempt = attempt;
    this.#subscription = attempt.job.request;
    this.#sql = new SqlSession(engine, {
      principal: backgroundWorker,
      namespace: this.#subscription.namespace,
      user: 'postgres',
      settings,
      onNotice() {},
    });
    this.#applier = new Applier(this.#sql);
    this.#end = new Cancellation().follow(attempt.signal);
    this.#end.signal.addEventListener('abort', () => this.#sql.abort(this.#end.reason as Error));
  }

  get #isCurrent(): boolean {
    const { namespace, id, revision } = this.#subscription;
    return (
      databaseOf(this.#sql.engine.database.store.catalog(), namespace).subscriptions?.some(
        (each) => each.id === id && each.revision === revision,
      ) === true
    );
  }

  /** Resolves when the subscription has been changed or dropped. */
  async run(): Promise<void> {
    const tasks = [this.#follow(), this.#watch()];
    const error: unknown = await Promise.race(tasks).catch((thrown: unknown) => thrown);
    this.#end.abort(sqlError('57014', 'the subscription has stopped'));
    this.#end.end();
    await Promise.allSettled(tasks);
    this.#sql.close();
    if (!this.#isCurrent) return;
    if (!isThemisError(error) || this.#attempt.signal.aborted) throw error;
    const { sqlstate, message, detail, hint, context } = toSqlError(error);
    const place =
      this.#current === undefined
        ? context
        : `in the transaction that finished at ${formatLsn(this.#current)}`;
    const problem = `${message}${place === undefined ? '' : ` (${place})`}.`;
    await this.#saveStatus({ problem: [problem, detail, hint].filter(Boolean).join(' ') });
    // The list of jobs must not quote rows.
    throw sqlError(sqlstate, [problem, hint].filter(Boolean).join(' '));
  }

  async #saveStatus(status: SubscriptionStatus): Promise<void> {
    await changeRecord(this.#sql.engine.database, ['status', this.#subscription.id], () => status);
  }

  async #watch(): Promise<void> {
    const { clock, timers } = this.#sql.engine.database.env;
    for (let saved; this.#isCurrent; await timers.sleep(tickMs, this.#end.signal)) {
      if (clock.monotonicMs() - this.#waitingSinceMs > silentMsMax)
        throw sqlError('08006', 'the publisher has not responded for a minute');
      this.#streaming?.send(
        encodeStatusUpdate({ flushedLsn: this.#recorded.lsn, wantsReply: true }, clock.nowMs()),
      );
      if (this.#status !== saved) await this.#saveStatus((saved = this.#status!));
    }
  }

  #connect(): Promise<RemoteConnection> {
    return this.#sql.engine.host.connectToPublisher!(this.#source.connection, this.#end.signal);
  }

  async #follow(): Promise<never> {
    const { database } = this.#sql.engine;
    const { id, name, namespace, slot, publications } = this.#subscription;
    const source = (await readRecords(database, 'source')).get(String(id));
    const entry = database.store.catalog().find(namespace, databaseEntryName);
    if (source === undefined || entry === undefined || source.entryId !== entry.id)
      throw detachedSubscription(name);
    this.#source = source;
    await this.#copyTables();
    for (const { oid, remoteOid, copiedLsn } of this.#source.tables) {
      this.#copiedLsns.set(oid, parseLsn(copiedLsn!));
      this.#localOids.set(remoteOid, oid);
    }
    const origin = (await readRecords(database, 'origin')).get(String(id));
    const lsn = (this.#recorded.lsn = parseLsn(origin?.lsn ?? '0/0'));
    this.#commitEndLsn =
      origin?.commitEndLsn === undefined ? undefined : parseLsn(origin.commitEndLsn);
    const publisher = await this.#connect();
    const [confirmed] = (
      await publisher.query(
        `SELECT confirmed_flush_lsn FROM pg_catalog.pg_replication_slots WHERE slot_name = '${slot}'`,
      )
    ).flat();
    if (lsn > 0n && parseLsn(confirmed ?? '0/0') > lsn)
      throw sqlError(
        '55000',
        `replication slot "${slot}" is at ${confirmed}, but this database has only the changes up to ${formatLsn(lsn)}`,
        { hint: 'Drop the subscription, empty its tables, and create it again.' },
      );
    this.#received.lsn = lsn || parseLsn(confirmed ?? '0/0');
    const list = publications.map(quoteIdentifier).join().replaceAll("'", "''");
    this.#streaming = publisher;
    this.#waitingSinceMs = database.env.clock.monotonicMs();
    for await (const data of publisher.stream(
      `START_REPLICATION SLOT "${slot}" LOGICAL ${formatLsn(this.#commitEndLsn ?? lsn)} (proto_version '1', publication_names '${list}')`,
    )) {
      this.#waitingSinceMs = Infinity;
      const slice = this.#sql.access.timeSlice();
      for (const body of messagesOf(data)) {
        await this.#take(decodeLogical(body));
        if (slice.isOver) await slice.next();
      }
      await this.#applier.flush();
      await this.#commit();
      this.#waitingSinceMs = database.env.clock.monotonicMs();
    }
    throw sqlError('08006', 'the publisher has ended the stream');
  }

  async #copyTables(): Promise<void> {
    const missing = this.#source.tables.filter(({ copiedLsn }) => copiedLsn === undefined);
    if (missing.length === 0) return;
    const { database } = this.#sql.engine;
    const publisher = await this.#connect();
    // A policy must not hide rows from the copy unnoticed.
    await publisher.query('SET row_security = off');
    await publisher.query('BEGIN READ ONLY ISOLATION LEVEL REPEATABLE READ');
    const [created] = await publisher.query(
      `CREATE_REPLICATION_SLOT themisdb_copy_${toHex(database.env.random.bytes(8))} TEMPORARY LOGICAL pgoutput USE_SNAPSHOT`,
    );
    for (const [done, table] of missing.entries()) {
      this.#attempt.report({ phase: 'copying tables', done, total: missing.length });
      await this.#copy(publisher, this.#sql.catalog.relations.relation(table.oid) ?? table);
      this.#source = (await this.#sql.block.run((transaction) =>
        changeRecord(
          database,
          ['source', this.#subscription.id],
          (now) => {
            const at =
              now?.tables.findIndex(
                (each) => each.oid === table.oid && each.copiedLsn === undefined,
              ) ?? -1;
            if (at < 0 || !this.#isCurrent) throw overtaken();
            return { ...now!, tables: now!.tables.with(at, { ...table, copiedLsn: created![1]! }) };
          },
          transaction,
        ),
      ))!;
      await this.#applier.query('COMMIT');
    }
    this.#status = {};
    publisher.close();
  }

  async #copy(
    publisher: RemoteConnection,
    table: Pick<SubscribedTable, 'schema' | 'name'>,
  ): Promise<void> {
    const name = nameOf(table);
    // Row filters and column lists exist from PostgreSQL 15 on.
    const listings = (
      await publisher.query(
        `SELECT pg_catalog.to_jsonb(t) FROM pg_catalog.pg_publication_tables t WHERE schemaname = ${quoteLiteral(table.schema)} AND tablename = ${quoteLiteral(table.name)} AND pubname IN (${this.#subscription.publications.map(quoteLiteral).join()})`,
      )
    ).map(([json]) => JSON.parse(json!) as { attnames?: string[]; rowfilter?: string });
    if (listings.length === 0)
      throw sqlError('55000', `table ${name} is not in the publication`, { hint: refreshHint });
    if (new Set(listings.map(({ attnames }) => JSON.stringify(attnames))).size > 1)
      throw sqlError(
        '0A000',
        `cannot use different column lists for table ${name} in different publications`,
      );
    // Generated columns can be published from PostgreSQL 18 on. Version 15 lists them, but does not send them.
    const isSent = `(attgenerated = '' OR pg_catalog.current_setting('server_version_num')::int >= 180000)`;
    const columns = (
      await publisher.query(
        `SELECT attname FROM pg_catalog.pg_attribute WHERE attrelid = ${quoteLiteral(name)}::regclass AND attnum > 0 AND NOT attisdropped AND ${isSent} ORDER BY attnum`,
      )
    )
      .filter(([column]) => listings[0]?.attnames?.includes(column!) !== false)
      .map(([column]) => quoteIdentifier(column!))
      .join(', ');
    const filter = ['false', ...listings.map(({ rowfilter }) => rowfilter ?? 'true')].join(' OR ');
    const [kind] = (
      await publisher.query(
        `SELECT relkind FROM pg_catalog.pg_class WHERE oid = ${quoteLiteral(name)}::regclass`,
      )
    ).flat();
    const select = `COPY (SELECT ${columns} FROM ${kind === 'p' ? '' : 'ONLY '}${name} WHERE ${filter}) TO STDOUT`;
    this.#sql.copyChannel = {
      receive: () => this.#counted(publisher, select, name),
      send: () => Promise.resolve(),
    };
    await this.#applier.begin();
    await this.#applier.write(table, `COPY ${name} (${columns}) FROM STDIN`);
  }

  async *#counted(
    publisher: RemoteConnection,
    select: string,
    table: string,
  ): AsyncIterable<Uint8Array> {
    let rows = 0;
    for await (const { bytes, ends } of publisher.stream(select)) {
      yield bytes;
      this.#status = { copying: { table, rows: (rows += ends.length) } };
    }
  }

  async #take(message: LogicalMessage | undefined): Promise<void> {
    const applier = this.#applier;
    if (message === undefined) return;
    switch (message.type) {
      case 'type':
      case 'message':
        return;
      case 'keepalive':
        if (this.#current === undefined && message.lsn >= this.#received.lsn)
          this.#received = {
            lsn: message.lsn,
            timeMs: Math.floor(this.#sql.engine.database.env.clock.nowMs()),
          };
        return;
      case 'begin':
        return void (this.#current = message.commitLsn);
      case 'commit': {
        // After a failure, transactions commit one by one at first, so that an error names the one to skip.
        const isCareful = this.#attempt.job.attempts > 1 && this.#transactions++ < rowsPerCommit;
        if (isCareful) await applier.flush();
        this.#current = undefined;
        if (message.endLsn < this.#received.lsn) return;
        this.#received = { lsn: message.endLsn, timeMs: message.timeMs };
        this.#commitEndLsn = message.endLsn;
        return isCareful || this.#rows >= rowsPerCommit ? await this.#commit() : undefined;
      }
      case 'relation':
        await applier.forget(this.#relations.get(message.oid));
        return void this.#relations.set(message.oid, message);
      default: {
        await applier.begin();
        const tables = (message.type === 'truncate' ? message.oids : [message.oid]).flatMap(
          (oid) => this.#wanted(oid) ?? [],
        );
        if (tables.length === 0) return;
        this.#rows++;
        if (message.type !== 'truncate') return await applier.apply(tables[0]!, message);
        await applier.truncate(tables, message.restartsIdentity === true);
      }
    }
  }

  /** Returns a table unless it is not subscribed to, or does not need the current transaction. */
  #wanted(oid: number): RelationMessage | undefined {
    const [known, lsn] = [this.#relations.get(oid), this.#current];
    if (known === undefined || lsn === undefined)
      throw sqlError(
        '08P01',
        'the publisher has sent a change without its table or its transaction',
      );
    const { skippedLsn } = this.#subscription;
    if (lsn < this.#recorded.lsn || (skippedLsn !== undefined && skippedLsn === formatLsn(lsn)))
      return undefined;
    const localOid = oidOfCollection(this.#applier.localTableOf(known).collection);
    const subscribedOid = this.#localOids.get(oid) ?? localOid;
    if (subscribedOid !== localOid) throw this.#replaced(known, subscribedOid);
    const copiedLsn = this.#copiedLsns.get(localOid);
    if (copiedLsn !== undefined) return lsn < copiedLsn ? undefined : known;
    // As in PostgreSQL, a table that has joined the publication is left out until a refresh copies it.
    const namesake = this.#source.tables.find((table) => nameOf(table) === nameOf(known));
    if (namesake === undefined) return undefined;
    throw this.#replaced(known, namesake.oid);
  }

  #replaced(remote: RelationMessage, subscribedOid: number): Error {
    const renamed = this.#sql.catalog.relations.relation(subscribedOid);
    return sqlError('55000', `table ${nameOf(remote)} was replaced after it was subscribed to`, {
      hint:
        renamed === undefined
          ? refreshHint
          : `If this change is for ${nameOf(renamed)}, give that table this name until the change is applied. Otherwise, run ALTER SUBSCRIPTION … REFRESH PUBLICATION.`,
    });
  }

  async #commit(): Promise<void> {
    const { database } = this.#sql.engine;
    const [{ lsn, timeMs }, nowMs] = [this.#received, database.env.clock.monotonicMs()];
    if (
      this.#current !== undefined ||
      timeMs === 0 ||
      (this.#rows === 0 && nowMs - this.#recorded.atMs < idleCommitMs)
    )
      return;
    await this.#applier.begin();
    await this.#applier.flush();
    await this.#sql.block.run((transaction) =>
      changeRecord(
        database,
        ['origin', this.#subscription.id],
        (now) => {
          if (parseLsn(now?.lsn ?? '0/0') !== this.#recorded.lsn || !this.#isCurrent)
            throw overtaken();
          const commitEndLsn =
            this.#commitEndLsn === undefined ? undefined : formatLsn(this.#commitEndLsn);
          return { lsn: formatLsn(lsn), commitEndLsn, timeMs };
        },
        transaction,
      ),
    );
    await this.#applier.query('COMMIT');
    // The first keepalive precedes a transaction that fails again.
    const isWorking = this.#recorded.atMs > -Infinity;
    [this.#recorded, this.#rows] = [{ lsn, atMs: nowMs }, 0];
    if (this.#hasRecovered || !isWorking) return;
    [this.#hasRecovered, this.#status] = [true, {}];
    this.#attempt.report({ phase: 'following', done: 0 });
    await this.#attempt.save(null);
  }
}

function overtaken(): Error {
  return sqlError('40001', 'the subscription was changed, or continues on another node');
}
