// Kysely and Prisma's adapter on the pool of an embedded database.
import { PrismaPg } from '@prisma/adapter-pg';
import { Kysely, Migrator, PostgresDialect } from 'kysely';
import pg from 'pg';
import { openInMemory } from 'themisdb';

const db = await openInMemory();
const pool = new pg.Pool(db.pgConfig());
const kysely = new Kysely({ dialect: new PostgresDialect({ pool }) });
const up = ({ schema }) => schema.createTable('pets').addColumn('name', 'text').execute();
const { error } = await new Migrator({
  db: kysely,
  provider: { getMigrations: async () => ({ first: { up } }) },
}).migrateToLatest();
if (error) throw error;
await kysely.transaction().execute((tx) => tx.insertInto('pets').values({ name: 'Rex' }).execute());
const prisma = await new PrismaPg(pool).connect();
console.log(
  JSON.stringify(
    (await prisma.queryRaw({ sql: 'SELECT name FROM pets', args: [], argTypes: [] })).rows,
  ),
);
await pool.end();
await db.close();
