import { program, url } from './installed.mjs';

const { MikroORM, EntitySchema } = program('@mikro-orm/postgresql');
const id = { type: 'number', primary: true };
const entities = [
  new EntitySchema({
    name: 'Author',
    properties: {
      id,
      name: { type: 'string', unique: true },
      role: { enum: true, items: ['new', 'known'], default: 'new' },
    },
  }),
  new EntitySchema({
    name: 'Book',
    properties: {
      id,
      price: { type: 'decimal', default: 1, check: 'price > 0' },
      author: { kind: 'm:1', entity: 'Author', deferMode: 'deferred' },
    },
  }),
];
const orm = await MikroORM.init({ clientUrl: url, entities });
await orm.schema.updateSchema();
await orm.em.fork().transactional((manager) => manager.create('Book', { author: { name: 'Ann' } }));
await orm.em.fork().upsert('Author', { name: 'Ann', role: 'known' });
console.log(JSON.stringify(await orm.em.fork().findAll('Book', { populate: ['author'] })));
console.log(await orm.schema.getUpdateSchemaSQL());
await orm.schema.clearDatabase();
await orm.schema.dropSchema();
await orm.close();
