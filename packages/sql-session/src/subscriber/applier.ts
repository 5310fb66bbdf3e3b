import { type Awaitable, type Value } from '@themisdb/base';
import type { RelationMessage, RowMessage, Tuple } from '@themisdb/pgwire';
import { type TableColumn, castName, keyColumnName } from '@themisdb/planner';
import {
  qualifiedName,
  quoteIdentifier,
  sqlError,
  type SqlType,
  sqlstateOf,
  types,
} from '@themisdb/sql';
import { type CollectionInfo, partitionTree, sqlNameOf, sqlSchemaOf } from '@themisdb/catalog';
import { insertOfTexts } from '../copy/copy.ts';
import type { SqlSession } from '../session/session.ts';
import { Portal, type SessionStatement } from '../statement/portal.ts';
import { publishedColumns } from '../system-catalog/publications.ts';
import type { Relation } from '../system-catalog/names/relations.ts';
import { type QualifiedName } from '../system-catalog/names/stored-text.ts';

/** A table of the publisher, with the local column for each of its columns. */
interface Target {
  readonly collection: CollectionInfo;
  readonly name: string;
  readonly columns: readonly TableColumn[];
  /** All local columns that can be written. */
  readonly own: readonly TableColumn[];
  /** The positions of the columns that identify a row, and whether only one row can have their values. */
  readonly key: readonly number[];
  readonly isUnique: boolean;
  /** Whether a trigger fires, which must see every change, and all earlier ones. */
  readonly hasTriggers: boolean;
  /** Whether the order of the updates of different rows can matter. */
  readonly hasOtherUniques: boolean;
  /** Changes that wait for one statement. Tables are independent, because no foreign key is checked. */
  readonly batch: RowMessage[];
}

const batchRowsMax = 1000;
/** Fewer rows are cheaper one by one. */
const batchRowsMin = 4;
const rowsPerSpill = 16;
const statementsMax = 1000;
const ignored = { columns() {}, rows() {}, complete() {} };

/** Writes the rows of a replication stream through an SQL session, so that the rules of the tables hold. Each table is written as its owner. */
export class Applier {
  readonly #sql: SqlSession;
  readonly #statements = new Map<string, SessionStatement>();
  readonly #targets = new Map<RelationMessage, Target>();
  readonly #locals = new Map<RelationMessage, Relation>();
  #catalogVersion = -1;
  #rows = 0;

  constructor(sql: SqlSession) {
    this.#sql = sql;
  }

  async query(text: string): Promise<void> {
    await this.#sql.query(text, ignored);
  }

  /** Runs a statement that writes a table, and so the owner's triggers, defaults and checks. */
  async write(table: QualifiedName, text: string): Promise<void> {
    await this.#asOwner(this.#mustFind(table).collection, () => this.query(text));
  }

  #asOwner(table: CollectionInfo, work: () => Promise<void>): Awaitable<void> {
    const { roles } = this.#sql;
    return roles.restrictedTo(table, () =>
      roles.unforced(() => {
        // The changes of hidden rows would be skipped, like those of missing ones.
        if (roles.privileges.filtered(roles.current, table) !== undefined)
          throw sqlError('42501', `policies hide rows of "${sqlNameOf(table)}" from its creator`, {
            hint: 'Give the table another owner.',
          });
        return work();
      }),
    );
  }

  /** Begins a transaction unless one is open. */
  async begin(): Promise<void> {
    const { block, access } = this.#sql;
    if (block.isExplicit) return;
    const { version } = access.database.store.catalog();
    if (
      version !== this.#catalogVersion ||
      this.#statements.size + this.#targets.size > statementsMax
    ) {
      this.#statements.clear();
      this.#locals.clear();
      this.#targets.clear();
    }
    this.#catalogVersion = version;
    await this.query('BEGIN');
    await block.begin(false);
    // The publisher has committed the transaction, so only its result has to be valid.
    await this.query('SET CONSTRAINTS ALL DEFERRED');
  }

  /** As in PostgreSQL, the update or deletion of a row that is missing here has no effect. */
  async apply(relation: RelationMessage, row: RowMessage): Promise<void> {
    const target = this.#targets.get(relation) ?? this.#resolve(relation);
    const { batch, key, hasTriggers } = target;
    if (row.type !== 'insert' && key.length === 0)
      throw sqlError(
        '55000',
        `the publisher did not send a replica identity for "${relation.name}"`,
      );
    const isAlone = hasTriggers || !isBatchable(target, row);
    if (hasTriggers) await this.flush();
    else if (batch.length > 0 && (isAlone || !isAlike(batch[0]!, row))) await this.#write(target);
    if (batch.push(row) >= batchRowsMax || isAlone) await this.#write(target);
  }

  async #write(target: Target): Promise<void> {
    const { name, columns, batch, hasOtherUniques } = target;
    const rows = batch.splice(0);
    if (rows[0]?.type === 'insert')
      return await this.#execute(
        target,
        insertOfTexts(name, columns),
        [],
        columns.map((_, i) => rows.map(({ after }) => after![i] ?? null)),
        rows.length,
      );
    if (rows.length < batchRowsMin) return await this.#writeEach(target, rows);
    if (rows[0]!.type === 'delete' || !hasOtherUniques)
      return await this.#writeTogether(target, rows);
    await this.query('SAVEPOINT batch');
    try {
      await this.#writeTogether(target, rows);
    } catch (error) {
      if (sqlstateOf(error) !== '23505') throw error;
      // A row takes a unique value that an earlier one has given up.
      await this.query('ROLLBACK TO batch');
      await this.#writeEach(target, rows);
    }
    await this.query('RELEASE batch');
  }

  /** Updates or deletes rows in one statement. Only the last update of each row is applied. */
  async #writeTogether(target: Target, rows: readonly RowMessage[]): Promise<void> {
    const { name, columns, key } = target;
    const tuples = rows.map(({ before, after }) => after ?? before!);
    const latest = [
      ...new Map(tuples.map((tuple) => [key.map((i) => tuple[i]).join('\0'), tuple])).values(),
    ];
    const isDelete = rows[0]!.type === 'delete';
    const set = isDelete
      ? []
      : [...columns.keys()].filter((i) => !key.includes(i) && latest[0]![i] !== undefined);
    const sent = [...key, ...set];
    const pair = (i: number): string =>
      `${quoteIdentifier(columns[i]!.name)} = sent.c${i}::${castName(columns[i]!.type)}`;
    const source = `unnest(${sent.map((_, n) => `$${n + 1}::text[]`).join(', ')}) AS sent (${sent.map((i) => `c${i}`).join(', ')})`;
    const head = isDelete
      ? `DELETE FROM ${name} AS own USING`
      : `UPDATE ${name} AS own SET ${set.map(pair).join(', ')} FROM`;
    if (isDelete || set.length > 0)
      await this.#execute(
        target,
        `${head} ${source} WHERE ${key.map((i) => `own.${pair(i)}`).join(' AND ')}`,
        [],
        sent.map((i) => latest.map((tuple) => tuple[i] ?? null)),
        latest.length,
      );
  }

  async #writeEach(target: Target, rows: readonly RowMessage[]): Promise<void> {
    for (const row of rows) await this.#writeOne(target, row);
  }

  async #writeOne(target: Target, { type, before, after }: RowMessage): Promise<void> {
    const { name, columns, key, isUnique } = target;
    // A statement of one row never stages the writes of its transaction, however many there are.
    if (++this.#rows % rowsPerSpill === 0)
      await this.#sql.block.run((transaction) => transaction.writer(target.collection).makeRoom());
    const [params, declared]: [Value[], SqlType[]] = [[], []];
    const param = (i: number, text: Tuple[number]): string => {
      declared.push(columns[i]!.type);
      return `$${params.push(typeof text === 'string' ? columns[i]!.type.input(text, this.#sql.context) : null)}`;
    };
    const [old, column] = [
      before ?? after!,
      (i: number): string => quoteIdentifier(columns[i]!.name),
    ];
    // Equal values can differ, as 0 and -0 do, so an identical row is preferred.
    const differences: string[] = [];
    const conditionOn = (i: number): string => {
      if (old[i] === null) return `${column(i)} IS NULL`;
      const value = param(i, old[i]);
      if (!isUnique) {
        declared.push(types.text);
        const text = `$${params.push(old[i]!)}`;
        differences.push(`(format('%s', ${column(i)}) COLLATE "C" <> ${text})::int`);
      }
      // Not every type has an equality operator.
      return isUnique || 'NSD'.includes(columns[i]!.type.category)
        ? `${column(i)} = ${value}`
        : `${column(i)}::text = ${value}::text`;
    };
    const condition = key.map(conditionOn).join(' AND ');
    const ownKey = keyColumnName(target.collection);
    const rowId =
      target.collection.sql?.partitioning === undefined ? ownKey : `tableoid, ${ownKey}`;
    const order = differences.length === 0 ? '' : `ORDER BY ${differences.join(' + ')}`;
    const where = isUnique
      ? condition
      : `(${rowId}) = (SELECT ${rowId} FROM ${name} WHERE ${condition} ${order} LIMIT 1)`;
    if (type === 'delete')
      return await this.#execute(target, `DELETE FROM ${name} WHERE ${where}`, declared, params);
    const values = new Map(
      after!.flatMap((text, i) =>
        text === undefined || (key.includes(i) && text === old[i])
          ? []
          : [[columns[i]!, param(i, text)]],
      ),
    );
    if (values.size > 0)
      await this.#execute(target, updateText(target, values, where), declared, params);
  }

  async truncate(tables: readonly RelationMessage[], restartsIdentity: boolean): Promise<void> {
    await this.flush();
    // A table with pending checks cannot be truncated. Those of other tables may have to wait for the commit.
    const deferred = tables
      .flatMap((table) => this.#treeOf(this.localTableOf(table)))
      .flatMap((table) =>
        [...(table.sql?.indexes ?? []), ...(table.sql?.triggers ?? [])]
          .filter(({ deferrable }) => deferrable !== undefined)
          .map(({ name }) => qualifiedName(name, sqlSchemaOf(table))),
      )
      .join(', ');
    if (deferred !== '')
      await this.query(
        `SET CONSTRAINTS ${deferred} IMMEDIATE; SET CONSTRAINTS ${deferred} DEFERRED`,
      );
    const names = tables.map(({ name, schema }) => qualifiedName(name, schema));
    await this.query(`TRUNCATE ${names.join(', ')}${restartsIdentity ? ' RESTART IDENTITY' : ''}`);
    this.#targets.clear();
    this.#locals.clear();
  }

  /** Writes the changes that are waiting. */
  async flush(): Promise<void> {
    for (const target of this.#targets.values()) await this.#write(target);
  }

  /** Call this when the publisher replaces the description of a table. */
  async forget(relation: RelationMessage | undefined): Promise<void> {
    await this.flush();
    if (relation === undefined) return;
    this.#targets.delete(relation);
    this.#locals.delete(relation);
  }

  /** @param rowsMax The number of rows that the publisher has changed. @throws 55000 if the statement finds more. */
  async #execute(
    { collection, name }: Target,
    text: string,
    declared: readonly SqlType[],
    params: readonly Value[],
    rowsMax = 1,
  ): Promise<void> {
    if (!this.#statements.has(text))
      this.#statements.set(text, await this.#sql.preparer.prepare(text, declared));
    const portal = new Portal(this.#statements.get(text)!, params);
    let count = 0;
    try {
      await this.#asOwner(collection, async () => {
        const tag = (await this.#sql.execute(portal, Infinity, true, ignored))!;
        count = Number(tag.slice(tag.lastIndexOf(' ')));
      });
      if (count > rowsMax)
        throw sqlError(
          '55000',
          `the replica identity that the publisher has sent matches several rows of ${name}`,
          { hint: 'Remove the other rows, or publish a replica identity that is unique here.' },
        );
      await this.#sql.finish();
    } finally {
      portal.close();
    }
  }

  /** Finds the table with the name that the publisher's had at the time of a change. @throws 55000 */
  localTableOf(remote: RelationMessage): Relation {
    if (!this.#locals.has(remote)) this.#locals.set(remote, this.#mustFind(remote));
    return this.#locals.get(remote)!;
  }

  #mustFind(remote: QualifiedName): Relation {
    const name = qualifiedName(remote.name, remote.schema);
    const local = this.#sql.catalog.relations.named(remote) as Partial<Relation> | undefined;
    if (local?.columns === undefined)
      throw sqlError('55000', `logical replication target relation ${name} does not exist`, {
        hint: 'Create it or give a table this name, and the subscription continues.',
      });
    return local as Relation;
  }

  #treeOf({ collection }: Relation): CollectionInfo[] {
    return partitionTree(collection, this.#sql.access.database.store.catalog());
  }

  #resolve(remote: RelationMessage): Target {
    const name = qualifiedName(remote.name, remote.schema);
    const local = this.localTableOf(remote);
    const columns = remote.columns.map((wanted) => {
      const found = local.columns.find((each) => each.name === wanted.name);
      if (found !== undefined) return found;
      throw sqlError(
        '55000',
        `logical replication target relation ${name} is missing replicated column "${wanted.name}"`,
        { hint: 'Add the column, and the subscription continues.' },
      );
    });
    const sent = [...columns.keys()].filter((i) => remote.columns[i]!.isKey);
    const primary = local.constraints
      .find(({ kind }) => kind === 'p')
      ?.columns.map((each) => columns.findIndex((column) => column.name === each));
    const tables = this.#treeOf(local);
    const uniques = tables
      .flatMap(({ sql }) => sql?.indexes ?? [])
      .filter(({ isUnique }) => isUnique);
    const mayRepeat =
      remote.identity === 'f' &&
      uniques.some(
        ({ constraint, deferrable }) => constraint === 'primary' && deferrable !== undefined,
      );
    const usesPrimary = !mayRepeat && primary?.every((i) => sent.includes(i)) === true;
    const target = {
      collection: local.collection,
      name,
      columns,
      own: publishedColumns(local.collection),
      key: usesPrimary ? primary : sent,
      isUnique: usesPrimary || remote.identity !== 'f',
      hasTriggers: tables.some(({ sql }) =>
        sql?.triggers?.some(({ enabled }) => enabled === 'R' || enabled === 'A'),
      ),
      hasOtherUniques:
        !usesPrimary || tables.some(({ indexes }) => indexes.some(({ unique }) => unique)),
      batch: [],
    };
    this.#targets.set(remote, target);
    return target;
  }
}

/** Whether a change is an insertion, or finds its row by a unique key that it leaves as it is. */
function isBatchable(
  { columns, key, isUnique }: Target,
  { type, before, after }: RowMessage,
): boolean {
  if (type === 'insert') return true;
  const old = before ?? after!;
  return (
    isUnique &&
    key.every((i) => typeof old[i] === 'string' && old[i] === (after ?? old)[i]) &&
    (type === 'delete' ||
      columns.every(({ spec }, i) => spec?.sql?.identity !== 'always' || key.includes(i)))
  );
}

/** Whether two changes fit one statement. PostgreSQL leaves out large values that an update has not changed. */
function isAlike(a: RowMessage, b: RowMessage): boolean {
  return (
    a.type === b.type &&
    (a.after ?? []).every((text, i) => (text === undefined) === (b.after![i] === undefined))
  );
}

/** UPDATE cannot set a column that is GENERATED ALWAYS AS IDENTITY, so such a row is deleted and inserted. */
function updateText(
  { name, own }: Target,
  values: ReadonlyMap<TableColumn, string>,
  where: string,
): string {
  const nameOf = (column: TableColumn): string => quoteIdentifier(column.name);
  if ([...values.keys()].every(({ spec }) => spec?.sql?.identity !== 'always'))
    return `UPDATE ${name} SET ${[...values].map(([column, value]) => `${nameOf(column)} = ${value}`).join(', ')} WHERE ${where}`;
  const given = new Map([...values].map(([column, value]) => [nameOf(column), value]));
  return `WITH removed AS (DELETE FROM ${name} WHERE ${where} RETURNING *) INSERT INTO ${name} (${own.map(nameOf).join(', ')})
    OVERRIDING SYSTEM VALUE SELECT ${own
      .map(nameOf)
      .map((each) => given.get(each) ?? each)
      .join(', ')} FROM removed`;
}
