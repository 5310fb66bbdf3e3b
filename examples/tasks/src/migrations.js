import { drizzle } from 'drizzle-orm/node-postgres';
import { migrate } from 'drizzle-orm/node-postgres/migrator';
import pg from 'pg';

/** Brings an embedded database up to date. */
export async function applyMigrations(db) {
  const pool = new pg.Pool(db.pgConfig());
  await migrate(drizzle(pool), { migrationsFolder: 'migrations' });
  await pool.end();
}
