import { Kysely, Migrator, PostgresDialect, sql } from 'kysely';
import pg from 'pg';

const pool = new pg.Pool({ connectionString: process.argv[2] });
const db = new Kysely({ dialect: new PostgresDialect({ pool }) });
const migrations = {
  '1_shelves': {
    async up({ schema }) {
      await schema.createType('room').asEnum(['hall', 'attic']).execute();
      await schema
        .createTable('shelves')
        .addColumn('id', 'serial', (column) => column.primaryKey())
        .addColumn('room', sql`room`, (column) => column.notNull().defaultTo('hall'))
        .execute();
    },
  },
  '2_books': {
    async up(transaction) {
      const { schema } = transaction;
      await schema
        .alterTable('books')
        .addColumn('shelf', 'integer', (column) => column.references('shelves.id'))
        .execute();
      const { id } = await transaction
        .insertInto('shelves')
        .values({ room: 'attic' })
        .returning('id')
        .executeTakeFirstOrThrow();
      await transaction.updateTable('books').set({ shelf: id }).execute();
      await schema.createIndex('books_by_shelf').on('books').column('shelf').execute();
    },
  },
};
const migrate = async () => {
  const provider = { getMigrations: () => Promise.resolve(migrations) };
  const { error, results = [] } = await new Migrator({ db, provider }).migrateToLatest();
  return [
    ...results.map(({ migrationName, status }) => `${migrationName} ${status}`),
    ...(error ? [error.code ?? error.message] : []),
  ];
};

// An advisory lock lets only one of the two run the migrations.
console.log((await Promise.all([migrate(), migrate()])).flat());
migrations['3_broken'] = {
  async up({ schema }) {
    await schema.createTable('never').addColumn('id', 'integer').execute();
    await schema
      .alterTable('authors')
      .alterColumn('born', (column) => column.setNotNull())
      .execute();
  },
};
console.log(await migrate());
for (const { name, isView, columns } of await db.introspection.getTables())
  console.log(
    name,
    isView,
    columns.map((each) => Object.values(each).join(' ')),
  );
console.log(
  await db
    .selectFrom('books')
    .innerJoin('shelves', 'shelves.id', 'shelf')
    .select(['title', 'room'])
    .orderBy('title')
    .execute(),
);
await db.destroy();
