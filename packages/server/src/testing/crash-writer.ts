// A process that writes as fast as it can until it is killed, and prints each write that was
// acknowledged. Arguments: data folder, first number. Each writer has its own keys and performs one
// operation at a time, so a crash leaves at most one operation per writer with an unknown outcome.
import { writeSync } from 'node:fs';
import { open } from '../embedded/open.ts';

export const writers = 16;

const [folder, first] = process.argv.slice(2);
const database = await open(folder!);
const names = (await database.collections()).map(({ name }) => name);
for (const name of ['left', 'right']) {
  if (names.includes(name)) continue;
  const collection = await database.createCollection({ name });
  await collection.createIndex({ type: 'persistent', fields: ['value'] });
  await collection.createIndex({ type: 'persistent', fields: ['key'], unique: true });
}

/** Writes the same document to both collections atomically. */
async function write(key: string, value: number): Promise<void> {
  await database.transaction(async (transaction) => {
    const document = { key, value, pad: 'x'.repeat(value % 700) };
    await transaction.collection('left').put(key, document);
    await transaction.collection('right').put(key, document);
  });
  writeSync(1, `${key} ${value}\n`);
}

async function work(writer: number): Promise<never> {
  for (let n = Number(first); ; n++) {
    const key = `${writer}-${n}`;
    await write(key, 1);
    if (n % 3 === 0) await write(key, 2 + (n % 1_000));
  }
}

await Promise.all(Array.from({ length: writers }, (_, writer) => work(writer)));
