import type { SqlClient } from './client.ts';
import { SqlFailure } from './connection.ts';

const changes = [
  'placement = divided',
  'placement = whole',
  'placement = divided',
  'placement = whole',
  'shard_key = id',
];

/** Divides a table, makes it whole or gives it a shard key, which must not affect its workload. A short timeout cancels that. */
export async function changePlacement(client: SqlClient, table: string): Promise<void> {
  const change = client.prng.pick(changes);
  try {
    await client.sql(`ALTER TABLE ${table} SET (${change})`);
    client.cluster.marks.hit(`SQL: a table got ${change}`);
  } catch (error) {
    if (!(error instanceof SqlFailure)) throw error;
    // Another job is running, a node is down, or the table has a shard key by now.
    if (error.sqlstate !== '55000' && !error.message.includes('shard key cannot be whole'))
      throw error;
  }
}
