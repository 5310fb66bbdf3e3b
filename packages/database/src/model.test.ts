import { sqlError } from '@themisdb/sql';
import { TestConnection } from '@themisdb/sql-session/testing';
import { test } from 'vitest';
import { byEffort, seedsByEffort } from '@themisdb/testing/effort';
import { runModel, type SqlClient } from './testing/model/run.ts';

const sql: SqlClient = {
  async run(database, text) {
    const connection = new TestConnection(database);
    const outcome = await connection.query(text);
    connection.session.close();
    if (outcome.startsWith('ERROR')) throw sqlError(outcome.slice(-5), connection.lastMessage);
  },
  async listen(database, channel) {
    const connection = new TestConnection(database);
    await connection.must(`LISTEN ${channel}`);
    return { take: () => connection.notified(), close: () => connection.session.close() };
  },
};

// Even seeds use three shards, odd seeds one.
test.each(seedsByEffort(1, 4, 50))('the database behaves like the model with seed %i', (seed) =>
  runModel(seed, byEffort(20, 150), sql),
);

test.each(seedsByEffort(0, 2, 30))('so do SQL tables with a long history, with seed %i', (seed) =>
  runModel(seed, 100, sql, { isSqlOnly: true }),
);
