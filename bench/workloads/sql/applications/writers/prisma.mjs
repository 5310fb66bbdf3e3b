import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { folder, load, models, pool, record } from './record.mjs';

const scalars = {
  int2: 'Int',
  int4: 'Int',
  int8: 'BigInt',
  float8: 'Float',
  numeric: 'Decimal',
  bool: 'Boolean',
  json: 'Json',
  jsonb: 'Json',
  timestamptz: 'DateTime @db.Timestamptz',
};
const to = (name, model) => `${name} ${model} @relation(fields: [${name}Id], references: [id])`;
const relations = {
  person: ['items item[]', 'replies reply[]', 'members member[]'],
  project: ['items item[]', 'members member[]'],
  member: [to('person', 'person'), to('project', 'project')],
  item: [to('project', 'project'), to('author', 'person'), 'replies reply[]'],
  reply: [to('item', 'item'), to('author', 'person')],
};
const idType = scalars[models.item.columns.find(({ field }) => field === 'id').type];

function fieldOf({ field, name, type, isNullable }) {
  if (field === 'id') return `id ${idType} @id`;
  if (field.endsWith('Id')) return `${field} ${idType} @map("${name}")`;
  const scalar = (scalars[type] ?? 'String').replace(/^\w+/, isNullable ? '$&?' : '$&');
  return `${field} ${scalar} @map("${name}")`;
}

const definitions = Object.entries(models).map(([model, { table, columns }]) =>
  [`model ${model} {`, ...columns.map(fieldOf), ...relations[model], `@@map("${table}")`, '}'].join(
    '\n',
  ),
);
writeFileSync(
  `${folder}/node/schema.prisma`,
  `generator client {
  provider = "prisma-client-js"
  output = "client"
  previewFeatures = ["relationJoins"]
}
datasource db {
  provider = "postgresql"
}
${definitions.join('\n')}`,
);
// Generating a client does not run the schema engine, which would otherwise be downloaded.
execFileSync('node_modules/.bin/prisma', ['generate'], {
  cwd: `${folder}/node`,
  env: { ...process.env, PRISMA_SCHEMA_ENGINE_BINARY: '/bin/true' },
});
const { PrismaPg } = load('@prisma/adapter-pg');
const db = new (load('./client').PrismaClient)({ adapter: new PrismaPg(pool) });

const named = { select: { id: true, name: true } };
const newest = (take = 20) => ({ orderBy: { created: 'desc' }, take });
const page = (where) => db.item.findMany({ where, ...newest() });

const nested = (relationLoadStrategy) => ({
  [`item with replies, by ${relationLoadStrategy}`]: (d) =>
    db.item.findUnique({
      relationLoadStrategy,
      where: { id: d.item },
      include: { project: named, replies: { ...newest(), include: { author: named } } },
    }),
  [`newest items, by ${relationLoadStrategy}`]: (d) =>
    db.item.findMany({
      relationLoadStrategy,
      where: { state: d.state },
      ...newest(),
      include: { project: named, author: named },
    }),
  [`items of a project, by ${relationLoadStrategy}`]: (d) =>
    db.item.findMany({
      relationLoadStrategy,
      where: { projectId: d.project },
      ...newest(),
      include: { replies: newest(3) },
    }),
  [`counts of replies, by ${relationLoadStrategy}`]: (d) =>
    db.item.findMany({
      relationLoadStrategy,
      where: { authorId: d.person },
      ...newest(),
      include: { _count: { select: { replies: true } } },
    }),
});

await record({
  ...nested('join'),
  ...nested('query'),
  'page by offset': (d) => db.item.findMany({ orderBy: { id: 'asc' }, skip: d.offset, take: 20 }),
  'page by cursor': (d) => db.item.findMany({ cursor: { id: d.item }, skip: 1, ...newest() }),
  count: (d) => db.item.count({ where: { projectId: d.project, state: d.state } }),
  'involving a person': (d) =>
    page({ OR: [{ authorId: d.person }, { replies: { some: { authorId: d.person } } }] }),
  unanswered: (d) => page({ projectId: d.project, replies: { none: {} } }),
  feed: (d) => page({ project: { members: { some: { personId: d.person } } } }),
  search: (d) => page({ title: { contains: d.word, mode: 'insensitive' } }),
  'largest projects': () =>
    db.project.findMany({ orderBy: [{ items: { _count: 'desc' } }, { id: 'asc' }], take: 10 }),
  'top authors': (d) =>
    db.item.groupBy({
      by: 'authorId',
      where: { projectId: d.project },
      _count: true,
      orderBy: [{ _count: { id: 'desc' } }, { authorId: 'asc' }],
      take: 10,
    }),
});
