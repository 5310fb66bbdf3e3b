import { openInMemory } from 'themisdb';
import { applyMigrations } from '../src/migrations.js';

export default async function setup(project) {
  const db = await openInMemory();
  await applyMigrations(db);
  await db.sql('CREATE ROLE ada LOGIN IN ROLE member; CREATE ROLE bob LOGIN IN ROLE member');
  project.provide('image', await db.saveImage());
  await db.close();
}
