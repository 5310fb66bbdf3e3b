import { program, url } from './installed.mjs';

const { DataSource, EntitySchema } = program('typeorm');
const entities = [
  new EntitySchema({
    name: 'author',
    columns: {
      id: { type: 'uuid', primary: true, generated: 'uuid' },
      name: { type: 'varchar', unique: true },
      role: { type: 'enum', enum: ['new', 'known'], default: 'new' },
    },
  }),
  new EntitySchema({
    name: 'book',
    columns: {
      id: { type: 'int', primary: true, generated: true },
      price: { type: 'numeric', default: 1.5 },
    },
    checks: [{ expression: 'price > 0' }],
    relations: {
      author: {
        type: 'many-to-one',
        target: 'author',
        cascade: true,
        deferrable: 'INITIALLY DEFERRED',
      },
    },
  }),
];
const db = await new DataSource({
  type: 'postgres',
  url,
  entities,
  synchronize: true,
}).initialize();
await db.transaction((manager) => manager.save('book', { author: { name: 'Ann' } }));
await db.manager.upsert('author', { name: 'Ann', role: 'known' }, ['name']);
const [book] = await db.manager.find('book', { relations: { author: true }, take: 1 });
console.log(book.price, book.author.role, (await db.driver.createSchemaBuilder().log()).upQueries);
await db.dropDatabase();
await db.destroy();
