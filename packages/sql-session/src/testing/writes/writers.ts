import { utf8Encode } from '@themisdb/base';
import {
  beginImport,
  embeddedCaller,
  Session,
  unrestricted,
  type EntityOperations,
} from '@themisdb/database';
import type { TestDatabase } from '@themisdb/database/testing';
import { GraphqlEngine, runMutation } from '@themisdb/graphql';
import type { RelationMessage, RowMessage } from '@themisdb/pgwire';
import { parseJson, themisError } from '@themisdb/protocol';
import { Applier } from '../../subscriber/applier.ts';
import { TestConnection } from '../sql-connection.ts';
import type { Rule, Written } from './rules.ts';

/** A way to write a value to `t.v`, or to delete the first row. */
export interface SqlWriter {
  /** @param value A literal, or `DEFAULT`. */
  readonly text: (value: string, rule: Rule) => string;
  readonly input?: (value: Written) => string;
  readonly setup?: string;
  /** Default: all rules and values. */
  readonly accepts?: (value: Written, rule: Rule) => boolean;
  readonly deletes?: true;
  /** Whether `t` is partitioned, with the first row in a partition of its own. */
  readonly isPartitioned?: true;
}

/** A writer outside SQL, which must have the effect of a statement. */
export interface OtherWriter {
  readonly like: keyof typeof sqlWriters;
  readonly write: (database: TestDatabase, value: Written) => Promise<unknown>;
  readonly accepts?: (value: Written) => boolean;
}

const isGiven = (value: Written): boolean => value !== undefined;
const insert = (value: string): string => `INSERT INTO t VALUES (2, ${value})`;
const update = (value: string): string => `UPDATE t SET v = ${value} WHERE id = 1`;
const remove = (): string => 'DELETE FROM t WHERE id = 1';
const upsert = (id: number) => (value: string) =>
  `INSERT INTO t VALUES (${id}, ${value}) ON CONFLICT (id) DO UPDATE SET v = excluded.v`;
const merge = (id: number, clause: string): string =>
  `MERGE INTO t USING (VALUES (${id})) s (id) ON t.id = s.id WHEN ${clause}`;
const copy: SqlWriter = {
  text: (value) => `COPY t (${value === 'DEFAULT' ? 'id' : 'id, v'}) FROM STDIN (FORMAT csv)`,
  input: (value) => (value === undefined ? '2\n3\n' : `2,two\n3,${value ?? ''}\n`),
};
const referTo = (column: string, actions: string): string =>
  `CREATE TABLE source (id int UNIQUE, v text UNIQUE); INSERT INTO source SELECT id, v FROM t;
  ALTER TABLE t ADD FOREIGN KEY (${column}) REFERENCES source (${column}) ${actions}`;
const asReplica = 'SET session_replication_role = replica';

const definitions = {
  INSERT: { text: insert },
  'INSERT of several rows': { text: (value) => `INSERT INTO t VALUES (2, 'two'), (3, ${value})` },
  'INSERT … SELECT': {
    text: (value) =>
      `INSERT INTO t SELECT i${value === 'DEFAULT' ? '' : `, CASE i WHEN 2 THEN 'two' ELSE ${value} END`} FROM generate_series(2, 3) i`,
  },
  'INSERT in WITH': { text: (value) => `WITH w AS (${insert(value)}) SELECT 1` },
  'INSERT in stored code': { text: (value) => `DO $$ BEGIN ${insert(value)}; END $$` },
  'INSERT through the parent': { text: insert, isPartitioned: true },
  'INSERT as a replica': { text: insert, setup: asReplica },
  COPY: copy,
  'COPY through the parent': { ...copy, isPartitioned: true },
  UPDATE: { text: update },
  'UPDATE by a scan': { text: (value) => `UPDATE t SET v = ${value} WHERE v LIKE 'o%'` },
  'UPDATE of the key': { text: (value) => update(`${value}, id = 2`) },
  'UPDATE through the parent': { text: update, isPartitioned: true },
  'UPDATE to another partition': {
    text: (value) => update(`${value}, id = 2`),
    isPartitioned: true,
  },
  'UPDATE as a replica': { text: update, setup: asReplica },
  'ON CONFLICT that inserts': { text: upsert(2) },
  'ON CONFLICT that updates': { text: upsert(1) },
  'ON CONFLICT that does nothing': {
    text: (value) => `INSERT INTO t VALUES (1, ${value}) ON CONFLICT (id) DO NOTHING`,
  },
  'ON CONFLICT through the parent': { text: upsert(1), isPartitioned: true },
  'MERGE that inserts': {
    text: (value) => merge(2, `NOT MATCHED THEN INSERT VALUES (2, ${value})`),
  },
  'MERGE that updates': { text: (value) => merge(1, `MATCHED THEN UPDATE SET v = ${value}`) },
  'MERGE that deletes': { text: () => merge(1, 'MATCHED THEN DELETE'), deletes: true },
  DELETE: { text: remove, deletes: true },
  'DELETE through the parent': { text: remove, deletes: true, isPartitioned: true },
  'DELETE as a replica': { text: remove, deletes: true, setup: asReplica },
  'ON UPDATE CASCADE': {
    setup: referTo('v', 'ON UPDATE CASCADE'),
    text: (value) => `UPDATE source SET v = ${value} WHERE id = 1`,
    accepts: isGiven,
  },
  'ON UPDATE CASCADE to another partition': {
    setup: referTo('id', 'ON UPDATE CASCADE'),
    text: () => 'UPDATE source SET id = 2',
    accepts: (value) => value === 'new',
    isPartitioned: true,
  },
  'ON DELETE CASCADE': {
    setup: referTo('id', 'ON DELETE CASCADE'),
    text: () => 'DELETE FROM source',
    deletes: true,
  },
  'ON DELETE SET NULL': {
    setup: referTo('v', 'ON DELETE SET NULL'),
    text: () => 'DELETE FROM source',
    accepts: (value) => value === null || value === 'new',
  },
  'ON DELETE SET DEFAULT': {
    setup: `${referTo('v', 'ON DELETE SET DEFAULT')}; INSERT INTO source (v) VALUES ('given'), ('n1'), ('made'), ('UTF')`,
    text: () => 'DELETE FROM source WHERE id = 1',
    accepts: (value) => !isGiven(value),
  },
  'ADD COLUMN': {
    setup: 'ALTER TABLE t DROP v',
    text: (value, { column }) =>
      `ALTER TABLE t ADD v ${column}${value === 'DEFAULT' ? '' : ` DEFAULT lower(${value})`}`,
    accepts: (value, { column, after }) =>
      after === undefined && !(isGiven(value) && column!.includes('DEFAULT')),
  },
  'ALTER COLUMN … USING': {
    text: (value, { column = 'text' }) =>
      `ALTER TABLE t ALTER v TYPE ${column.split(' ')[0]} USING CASE id WHEN 1 THEN ${value} ELSE v::text END`,
    accepts: isGiven,
  },
} satisfies Record<string, SqlWriter>;

export const sqlWriters: Readonly<Record<keyof typeof definitions, SqlWriter>> = definitions;

const rowOf = (id: number, v: Written): { id: number; v?: string | null } =>
  v === undefined ? { id } : { id, v };

function aql(
  like: OtherWriter['like'],
  text: (row: (id: number) => string) => string,
): OtherWriter {
  return {
    like,
    write: ({ database }, value) =>
      database.query(text((id) => JSON.stringify(rowOf(id, value)))).all(),
  };
}

function entity(
  like: OtherWriter['like'],
  write: (table: EntityOperations, value: Written) => Promise<unknown>,
): OtherWriter {
  return { like, write: ({ database }, value) => write(database.collection('t'), value) };
}

function imported(like: OtherWriter['like']): OtherWriter {
  return {
    like,
    async write({ open }, value) {
      const session = new Session(open, embeddedCaller('default', unrestricted));
      const importer = await beginImport(session, 't', { onDuplicate: 'error', errorsMax: 0 });
      const line = utf8Encode(JSON.stringify(rowOf(2, value)));
      if (!importer.take(1, line, 0, line.length))
        importer.add({ line: 1, value: parseJson(line) });
      const { failed } = await importer.finish();
      if (failed > 0) throw themisError('SCHEMA_VIOLATION', { message: 'the line was refused' });
    },
  };
}

function graphql(
  like: OtherWriter['like'],
  field: (row: (id: number) => string) => string,
): OtherWriter {
  return {
    like,
    async write({ open }, value) {
      const row = (id: number): string =>
        JSON.stringify(rowOf(id, value)).replaceAll(/"(\w+)":/g, '$1:');
      const query = `mutation { ${field(row)} { __typename } }`;
      const session = new Session(open, embeddedCaller('default', unrestricted));
      await runMutation(session, await new GraphqlEngine().prepare(session, { query }));
    },
  };
}

const updateField = (row: (id: number) => string): string =>
  `update_t(where: {id: {_eq: 1}}, _set: ${row(1).replace('id:1,', '')})`;

function subscribed(like: OtherWriter['like'], type: RowMessage['type']): OtherWriter {
  return {
    like,
    async write({ open }, value) {
      const row = rowOf(type === 'insert' ? 2 : 1, value);
      const columns = Object.keys(row).map((name) => ({
        name,
        isKey: name === 'id',
        typeOid: 25,
        typmod: -1,
      }));
      const relation: RelationMessage = {
        type: 'relation',
        oid: 1,
        schema: 'public',
        name: 't',
        identity: 'd',
        columns,
      };
      const tuple = Object.values(row).map((each) => (each === null ? null : String(each)));
      const { session } = new TestConnection(open);
      const applier = new Applier(session);
      try {
        await applier.query(asReplica);
        await applier.begin();
        await applier.apply(relation, {
          type,
          oid: 1,
          [type === 'delete' ? 'before' : 'after']: tuple,
        });
        await applier.flush();
        await applier.query('COMMIT');
      } finally {
        session.close();
      }
    },
  };
}

/** A new method of the entity API does not compile until it is listed here or among the readers. */
const entityWriters: Record<
  Exclude<keyof EntityOperations, 'get' | 'getMany' | 'count'>,
  OtherWriter
> = {
  insert: entity('INSERT', (table, value) => table.insert(rowOf(2, value))),
  put: entity('INSERT', (table, value) => table.put('2', rowOf(2, value))),
  replace: {
    ...entity('UPDATE', (table, value) => table.replace('1', rowOf(1, value))),
    accepts: isGiven,
  },
  patch: {
    ...entity('UPDATE', (table, value) => table.patch('1', rowOf(1, value))),
    accepts: isGiven,
  },
  delete: entity('DELETE', (table) => table.delete('1')),
};

export const otherWriters: Readonly<Record<string, OtherWriter>> = {
  ...entityWriters,
  insertMany: {
    like: 'INSERT',
    async write({ database }, value) {
      const [result] = await database.collection('t').insertMany([rowOf(2, value)]);
      if ('error' in result!) throw result.error;
    },
  },
  'AQL INSERT': aql('INSERT', (row) => `INSERT ${row(2)} INTO t`),
  'AQL INSERT of several rows': aql(
    'INSERT of several rows',
    (row) => `FOR r IN [{id: 2, v: 'two'}, ${row(3)}] INSERT r INTO t`,
  ),
  'AQL INSERT through the parent': aql(
    'INSERT through the parent',
    (row) => `INSERT ${row(2)} INTO t`,
  ),
  'AQL UPDATE': { ...aql('UPDATE', (row) => `UPDATE '1' WITH ${row(1)} IN t`), accepts: isGiven },
  'AQL UPDATE through the parent': {
    ...aql('UPDATE through the parent', (row) => `FOR r IN t UPDATE r WITH ${row(1)} IN t`),
    accepts: isGiven,
  },
  'AQL REPLACE': { ...aql('UPDATE', (row) => `REPLACE '1' WITH ${row(1)} IN t`), accepts: isGiven },
  'AQL UPSERT that inserts': aql(
    'INSERT',
    (row) => `UPSERT {id: 2} INSERT ${row(2)} UPDATE {} IN t`,
  ),
  'AQL REMOVE': aql('DELETE', () => "REMOVE '1' IN t"),
  'a GraphQL insertion': graphql('INSERT', (row) => `insert_t(objects: [${row(2)}])`),
  'a GraphQL insertion of several rows': graphql(
    'INSERT of several rows',
    (row) => `insert_t(objects: [{id: 2, v: "two"}, ${row(3)}])`,
  ),
  'a GraphQL insertion through the parent': graphql(
    'INSERT through the parent',
    (row) => `insert_t(objects: [${row(2)}])`,
  ),
  'a GraphQL update': { ...graphql('UPDATE', updateField), accepts: isGiven },
  'a GraphQL update through the parent': {
    ...graphql('UPDATE through the parent', updateField),
    accepts: isGiven,
  },
  'a GraphQL deletion': graphql('DELETE', () => 'delete_t(where: {id: {_eq: 1}})'),
  'an import': imported('INSERT'),
  'an import through the parent': imported('INSERT through the parent'),
  'a subscribed insertion': subscribed('INSERT as a replica', 'insert'),
  'a subscribed update': { ...subscribed('UPDATE as a replica', 'update'), accepts: isGiven },
  'a subscribed deletion': subscribed('DELETE as a replica', 'delete'),
};
