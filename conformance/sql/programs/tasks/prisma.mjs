import { execSync } from 'node:child_process';
import { symlinkSync, writeFileSync } from 'node:fs';
import { load, url } from './installed.mjs';

symlinkSync(`${process.env.PROGRAMS}/node/node_modules`, 'node_modules');
writeFileSync(
  'schema.prisma',
  `generator client {
  provider = "prisma-client-js"
  output = "client"
}
datasource db {
  provider = "postgresql"
}
model author {
  id Int @id @default(autoincrement())
  name String @unique
  books book[]
}
model book {
  id Int @id @default(autoincrement())
  price Decimal
  writer Int
  author author @relation(fields: [writer], references: [id])
}`,
);
// Generating a client does not run the schema engine, which would otherwise be downloaded.
execSync('PRISMA_SCHEMA_ENGINE_BINARY=/bin/true node_modules/.bin/prisma generate', {
  stdio: 'pipe',
});
const { PrismaClient, Prisma } = load(`${process.cwd()}/client`);
const { PrismaPg } = load('@prisma/adapter-pg');
console.log(Prisma.prismaVersion.client);
const db = new PrismaClient({ adapter: new PrismaPg({ connectionString: url }) });
await db.$executeRaw`CREATE TABLE author (id serial PRIMARY KEY, name text UNIQUE)`;
await db.$executeRaw`CREATE TABLE book (id serial PRIMARY KEY, price numeric(65, 30), writer int REFERENCES author)`;
const ann = { name: 'Ann', books: { create: { price: 2.5 } } };
await db.$transaction(
  [1, 2].map(() => db.author.upsert({ where: { name: 'Ann' }, create: ann, update: ann })),
);
console.log(
  JSON.stringify(
    await db.author.findMany({ include: { books: { orderBy: { id: 'asc' } }, _count: true } }),
  ),
);
console.log(await db.author.create({ data: ann }).catch(({ code }) => code));
await db.$disconnect();
