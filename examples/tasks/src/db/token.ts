import { sql } from 'drizzle-orm';
import { db } from './index';

export async function tokenFor(userId: string): Promise<string> {
  const claims = JSON.stringify({ sub: userId });
  const { rows } = await db.execute(sql`SELECT themis_token('member', ${claims}) AS token`);
  return rows[0].token as string;
}
