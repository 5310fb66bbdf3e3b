import { type Awaitable, type Value } from '@themisdb/base';
import type { RelationMessage, RowMessage, Tuple } from '@themisdb/pgwire';
import { type TableColumn } from '@themisdb/planner';
import { qualifiedName, quoteIdentifier, sqlError, type SqlType } from '@themisdb/sql';
import type { CollectionInfo } from '@themisdb/catalog';
import { insertOfTexts } from '../copy/copy.ts';
import type { SqlSession } from '../session/session.ts';
import { Portal, type SessionStatement } from '../statement/portal.ts';
import { publishedColumns } from '../system-catalog/publications.ts';
import type { Relation } from '../system-catalog/names/relations.ts';
import type { QualifiedName } from '../system-catalog/names/stored-text.ts';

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
  /** Insertions wait here for one statement. Tables are independent, because no foreign key is checked. */
  readonly inserted: Tuple[];
}

const insertedRowsMax = 1000;
const rowsPerSpill = 16;
const statementsMax = 1000;
const ignored = { columns() {}, rows() {}, complete() {} };

/** Writes the rows of a replication stream through an SQL session, so that the rules of the tables hold. Each table is written as its owner. */
export class Applier {
  readonly #sql: SqlSession;
  readonly #statements = new Map<string, SessionStatement>();
  readonly #targets = new Map<RelationMessage, Target>();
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
    return roles.restrictedTo(table, () => roles.unforced(work));
  }

  /** Begins a transaction unless one is open. */
  async begin(): Promise<void> {
    const { block, session } = this.#sql;
    if (block.isExplicit) return;
    const { version } = session.database.store.catalog();
    if (
      version !== this.#catalogVersion ||
      this.#statements.size + this.#targets.size > statementsMax
    ) {
      this.#statements.clear();
      this.#targets.clear();
    }
    this.#catalogVersion = version;
    await this.query('BEGIN');
    await block.begin(false);
  }

  /** As in PostgreSQL, the update or deletion of a row that is missing here has no effect. */
  async apply(relation: RelationMessage, { type, before, after }: RowMessage): Promise<void> {
    const target = this.#targets.get(relation) ?? this.#resolve(relation);
    const { name, columns, key, isUnique } = target;
    // A statement of one row never stages the writes of its transaction, however many there are.
    if (++this.#rows % rowsPerSpill === 0)
      await this.#sql.block.run((transaction) => transaction.spill(target.collection));
    if (type === 'insert' && target.inserted.push(after!) < insertedRowsMax) return;
    await this.#insert(target);
    if (type === 'insert') return;
    if (key.length === 0)
      throw sqlError(
        '55000',
        `the publisher did not send a replica identity for "${relation.name}"`,
      );
    const [params, declared]: [Value[], SqlType[]] = [[], []];
    const param = (i: number, text: Tuple[number]): string => {
      declared.push(columns[i]!.type);
      return `$${params.push(typeof text === 'string' ? columns[i]!.type.input(text, this.#sql.context) : null)}`;
    };
    const [old, column] = [
      before ?? after!,
      (i: number): string => quoteIdentifier(columns[i]!.name),
    ];
    // Not every type has an equality operator.
    const condition = key
      .map((i) =>
        old[i] === null
          ? `${column(i)} IS NULL`
          : isUnique || 'NSD'.includes(columns[i]!.type.category)
            ? `${column(i)} = ${param(i, old[i])}`
            : `${column(i)}::text = ${param(i, old[i])}::text`,
      )
      .join(' AND ');
    const where = isUnique
      ? condition
      : `ctid = (SELECT ctid FROM ${name} WHERE ${condition} LIMIT 1)`;
    if (type === 'delete')
      return await this.#execute(
        target.collection,
        `DELETE FROM ${name} WHERE ${where}`,
        declared,
        params,
      );
    const values = new Map(
      after!.flatMap((text, i) =>
        text === undefined || (key.includes(i) && text === old[i])
          ? []
          : [[columns[i]!, param(i, text)]],
      ),
    );
    if (values.size > 0)
      await this.#execute(target.collection, updateText(target, values, where), declared, params);
  }

  async truncate(tables: readonly string[]): Promise<void> {
    await this.flush();
    await this.query(`TRUNCATE ${tables.join(', ')}`);
    this.#targets.clear();
  }

  /** Writes the insertions that are waiting. */
  async flush(): Promise<void> {
    for (const target of this.#targets.values()) await this.#insert(target);
  }

  async #insert({ collection, name, columns, inserted }: Target): Promise<void> {
    const rows = inserted.splice(0);
    if (rows.length > 0)
      await this.#execute(
        collection,
        insertOfTexts(name, columns),
        [],
        columns.map((_, i) => rows.map((row) => row[i] ?? null)),
      );
  }

  async #execute(
    table: CollectionInfo,
    text: string,
    declared: readonly SqlType[],
    params: readonly Value[],
  ): Promise<void> {
    if (!this.#statements.has(text))
      this.#statements.set(text, await this.#sql.prepare(text, declared));
    const portal = new Portal(this.#statements.get(text)!, params);
    try {
      await this.#asOwner(
        table,
        async () => void (await this.#sql.execute(portal, Infinity, true, ignored)),
      );
      await this.#sql.finish();
    } finally {
      portal.close();
    }
  }

  #mustFind(remote: QualifiedName): Relation {
    const name = qualifiedName(remote.name, remote.schema);
    const local = this.#sql.catalog.relations.named(remote) as Partial<Relation> | undefined;
    if (local?.columns === undefined)
      throw sqlError('55000', `logical replication target relation ${name} does not exist`, {
        hint: 'Create it, and the subscription continues.',
      });
    return local as Relation;
  }

  #resolve(remote: RelationMessage): Target {
    const name = qualifiedName(remote.name, remote.schema);
    const local = this.#mustFind(remote);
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
    const usesPrimary = primary?.every((i) => sent.includes(i)) === true;
    const target = {
      collection: local.collection,
      name,
      columns,
      own: publishedColumns(local.collection),
      key: usesPrimary ? primary : sent,
      isUnique: usesPrimary || remote.identity !== 'f',
      inserted: [],
    };
    this.#targets.set(remote, target);
    return target;
  }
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
