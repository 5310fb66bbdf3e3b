// The writes that ThemisDB can also receive through AQL or as an entity operation. PostgreSQL gets the equivalent SQL.

import { hasCode, isThemisError, type Prng } from '@themisdb/base';
import {
  actingAs,
  embeddedCaller,
  insertEntity,
  removeEntity,
  runQuery,
  Session,
  unrestricted,
  writeEntity,
  type ResultFormat,
} from '@themisdb/database';
import { toSqlError } from '@themisdb/sql';
import type { Substitute } from '../concurrent-sessions.ts';
import type { Statement } from './random-program.ts';

type Row = Record<string, number | null>;

export function insertRow(prng: Prng, table: string, row: Row): Statement {
  const values = Object.values(row).map((value) => value ?? 'NULL');
  const json = JSON.stringify(row);
  return {
    text: `INSERT INTO ${table} (${Object.keys(row).join(', ')}) VALUES (${values.join(', ')})`,
    substitute: prng.chance(0.5)
      ? aql('INSERT 0', `INSERT ${json} INTO ${table}`)
      : entity('INSERT 0', `POST ${table} ${json}`, (session) => insertEntity(session, table, row)),
  };
}

export function updateRow(
  prng: Prng,
  table: string,
  id: number,
  column: string,
  value: number,
): Statement {
  const patch = { [column]: value };
  const json = JSON.stringify(patch);
  return {
    text: `UPDATE ${table} SET ${column} = ${value} WHERE id = ${id}`,
    substitute: prng.chance(0.5)
      ? aql('UPDATE', `FOR r IN ${table} FILTER r.id == ${id} UPDATE r WITH ${json} IN ${table}`)
      : entity('UPDATE', `PATCH ${table}:${id} ${json}`, (session) =>
          writeEntity(session, { collection: table, key: String(id) }, patch, { mode: 'update' }),
        ),
  };
}

export function deleteRow(prng: Prng, table: string, id: number): Statement {
  return {
    text: `DELETE FROM ${table} WHERE id = ${id}`,
    substitute: prng.chance(0.5)
      ? aql('DELETE', `FOR r IN ${table} FILTER r.id == ${id} REMOVE r IN ${table}`)
      : entity('DELETE', `DELETE ${table}:${id}`, (session) =>
          removeEntity(session, { collection: table, key: String(id) }),
        ),
  };
}

const rowCount: ResultFormat<number> = {
  begin: async (run) => (await run.all()).length,
  whole: async (run) => String((await run.all()).length),
  read: Number,
};

function aql(tag: string, query: string): Substitute {
  return substitute(tag, query, async (session) => {
    const { value } = await runQuery(session, { text: `${query} RETURN 1` }, rowCount);
    return value;
  });
}

function entity(
  tag: string,
  description: string,
  write: (session: Session) => Promise<{ readonly value: object }>,
): Substitute {
  return substitute(tag, description, async (session) => {
    try {
      return '_skipped' in (await write(session)).value ? 0 : 1;
    } catch (error) {
      if (hasCode(error, 'ENTITY_NOT_FOUND')) return 0;
      throw error;
    }
  });
}

/** @param write Returns the number of rows that it has written. */
function substitute(
  tag: string,
  description: string,
  write: (session: Session) => Promise<number>,
): Substitute {
  return {
    description,
    async run(connection) {
      const role = await connection.query(`SELECT current_setting('role')`);
      const principal = role === 'none' ? unrestricted : actingAs(unrestricted, role);
      const { database } = connection.session.engine;
      try {
        return `${tag} ${await write(new Session(database, embeddedCaller('default', principal)))}`;
      } catch (error) {
        if (!isThemisError(error)) throw new Error(description, { cause: error });
        return `ERROR ${toSqlError(error).sqlstate}`;
      }
    },
  };
}
