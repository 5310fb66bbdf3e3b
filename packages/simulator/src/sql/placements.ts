import type { SqlClient } from './client.ts';
import { SqlFailure } from './connection.ts';

const changes = [
  'placement = divided',
  'placement = whole',
  'placement = divided',
  'placement = whole',
  'shard_key = id',
];

/** Divides a table, makes it whole, or gives one or two a shard key, which must not affect their workloads. A short timeout cancels that. */
export async function changePlacement(client: SqlClient, tables: readonly string[]): Promise<void> {
  const { prng } = client;
  const change = prng.pick(changes);
  const chosen = [prng.pick(tables)];
  if (change.startsWith('shard_key') && prng.chance(0.5)) chosen.push(prng.pick(tables));
  try {
    await client.sql(chosen.map((table) => `ALTER TABLE ${table} SET (${change})`).join('; '));
    client.cluster.marks.hit(`SQL: a table got ${change}`);
  } catch (error) {
    if (!(error instanceof SqlFailure)) throw error;
    // Another job is running, a node is down, or the table has a shard key by now.
    if (error.sqlstate !== '55000' && !error.message.includes('shard key cannot be whole'))
      throw error;
  }
}
