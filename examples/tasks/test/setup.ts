import { drizzle } from 'drizzle-orm/node-postgres';
import { migrate } from 'drizzle-orm/node-postgres/migrator';
import pg from 'pg';
import { openInMemory } from 'themisdb';
import type { TestProject } from 'vitest/node';

declare module 'vitest' {
  interface ProvidedContext {
    image: Uint8Array;
  }
}

export default async function setup(project: TestProject) {
  const themis = await openInMemory();
  const pool = new pg.Pool(themis.pgConfig());
  await migrate(drizzle(pool), { migrationsFolder: 'migrations' });
  for (const name of ['ada', 'bob']) {
    await pool.query(
      `INSERT INTO users (id, name, email, email_verified, created_at, updated_at) VALUES ($1, $1, $1, true, now(), now())`,
      [name],
    );
  }
  project.provide('image', await themis.saveImage());
  await pool.end();
  await themis.close();
}
