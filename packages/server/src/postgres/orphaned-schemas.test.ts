import { expect, test } from 'vitest';
import { embeddedCaller, Session, unrestricted } from '@themisdb/database';
import { withDatabase } from '@themisdb/database/testing';
import { runJsonStatement, temporarySchemasOf } from '@themisdb/sql-session';
import { TestConnection } from '@themisdb/sql-session/testing';
import { idsPerNode } from '../contract/sql-connections.ts';
import type { Services } from '../requests/services.ts';
import { dropOrphanedSchemas } from './orphaned-schemas.ts';

test('a temporary schema is kept only if its node uses it or cannot be reached', () =>
  withDatabase({}, async ({ open }) => {
    const sql = new TestConnection(open).session.engine;
    const schemaOn = (node: number): string => `pg_temp_${node * idsPerNode + 1}_${'0'.repeat(16)}`;
    const [own, restarted, using, unreachable, removed] = [1, 2, 3, 4, 5];
    for (const node of [own, restarted, using, unreachable, removed])
      await runJsonStatement(sql, new Session(open, embeddedCaller('default', unrestricted)), {
        text: 'CREATE TEMP TABLE t (id serial)',
        temporarySchema: schemaOn(node),
      });
    const nodes = {
      nodeId: own,
      servingIds: [own, restarted, using, unreachable],
      reportAt: (node: number) =>
        node === unreachable
          ? Promise.reject(new Error('down'))
          : Promise.resolve(node === using ? [schemaOn(node)] : []),
    };
    await dropOrphanedSchemas({
      cluster: { nodes, leadership: { isLeading: true } },
      database: open,
      sql,
      sqlConnections: new Map(),
    } as unknown as Services);
    expect(temporarySchemasOf(open).map(({ schema }) => schema)).toEqual(
      [using, unreachable].map(schemaOn),
    );
  }));
