import type { SqlClient } from './client.ts';
import { SqlFailure } from './connection.ts';

/** Divides a table or makes it whole, which must not affect its workload. A short timeout cancels the move. */
export async function changePlacement(client: SqlClient, table: string): Promise<void> {
  const placement = client.prng.pick(['divided', 'whole']);
  try {
    await client.sql(`ALTER TABLE ${table} SET (placement = ${placement})`);
    client.cluster.marks.hit(`SQL: a table became ${placement}`);
  } catch (error) {
    // Another job is running, or a node is down.
    if (!(error instanceof SqlFailure) || error.sqlstate !== '55000') throw error;
  }
}
