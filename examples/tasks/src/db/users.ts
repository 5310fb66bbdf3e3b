import { sql } from 'drizzle-orm';
import { db } from './index';

type Transaction = Parameters<Parameters<typeof db.transaction>[0]>[0];

/** Returns a token with which a browser acts as the user for 15 minutes. */
export async function tokenFor(userId: string): Promise<string> {
  const claims = JSON.stringify({ sub: userId });
  const { rows } = await db.execute(sql`SELECT themis_token('member', ${claims}) AS token`);
  return rows[0].token as string;
}

/** Runs queries on the server under the same policies. */
export function asUser<Result>(userId: string, work: (tx: Transaction) => Promise<Result>) {
  const claims = JSON.stringify({ sub: userId });
  return db.transaction(async (tx) => {
    await tx.execute(sql`SELECT set_config('request.jwt.claims', ${claims}, true)`);
    await tx.execute(sql`SET LOCAL ROLE member`);
    return await work(tx);
  });
}
