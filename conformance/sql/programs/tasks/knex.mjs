import { program, url } from './installed.mjs';

const migration = {
  up: ({ schema }) =>
    schema
      .createTable('users', (table) => {
        table.increments();
        table.string('name').notNullable().unique();
        table.enu('role', ['admin', 'guest']).defaultTo('guest');
        table.jsonb('facts');
        table.integer('boss').references('users.id').deferrable('deferred');
        table.timestamps(true, true);
      })
      .alterTable('users', (table) => table.text('name').alter()),
  down: ({ schema }) => schema.dropTable('users'),
};
const migrationSource = {
  getMigrations: () => Promise.resolve(['users']),
  getMigrationName: String,
  getMigration: () => migration,
};
const db = program('knex')({ client: 'pg', connection: url, migrations: { migrationSource } });
console.log(await db.migrate.latest());
for (const age of [20, 40])
  await db('users').insert({ name: 'Ann', facts: { age } }).onConflict('name').merge();
console.log(
  await db('users')
    .whereJsonPath('facts', '$.age', '>', 30)
    .select('name')
    .jsonExtract('facts', '$.age', 'age'),
);
console.log(await db('users').columnInfo('role'), await db.migrate.rollback());
await db.destroy();
