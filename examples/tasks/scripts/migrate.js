import { open } from 'themisdb';
import { applyMigrations } from '../src/migrations.js';

const db = await open('data');
await applyMigrations(db);
await db.close();
