import { hasCode, type ThemisClient } from '@themisdb/client';

// Documents: single and batch operations, and concurrent updates.

interface User {
  readonly name: string;
  readonly age: number;
}

export async function writeAndRead(client: ThemisClient): Promise<void> {
  const users = await client.createCollection<User>({ name: 'users' });
  await users.put('ada', { name: 'Ada', age: 36 });
  await users.patch('ada', { age: 37 }); // merges; put() replaces
  const ada = await users.get('ada');
  console.log(`${ada?.name} is ${ada?.age}`);
  await users.delete('ada');
  console.log((await users.get('ada')) ? 'found' : 'gone');
}

export async function manyAtOnce(client: ThemisClient): Promise<void> {
  const users = await client.createCollection({ name: 'users' });
  const result = await users.batchPut([{ _key: 'ada' }, { _key: '' }, { _key: 'bob' }]);
  const codes = result.results.flatMap((each) => ('error' in each ? [each.error.code] : []));
  console.log(`${result.written} written, failed: ${codes.join(', ')}`);
  const [ada, tim] = await users.batchGet(['ada', 'tim']);
  console.log(`ada ${ada ? 'is there' : 'is missing'}, tim ${tim ? 'is there' : 'is missing'}`);
}

export async function bulkImport(client: ThemisClient): Promise<void> {
  const numbers = await client.createCollection({ name: 'numbers' });
  const lines = Array.from({ length: 1000 }, (_, n) => `${JSON.stringify({ n })}\n`);
  const result = await numbers.import(lines.join(''));
  console.log(`${result.created} created`);
}

export async function conditionalWrite(client: ThemisClient): Promise<void> {
  const users = await client.createCollection({ name: 'users' });
  const read = await users.put('ada', { age: 36 });
  await users.patch('ada', { age: 37 }); // another client updates the document first
  try {
    await users.patch('ada', { age: 40 }, { ifMatch: read._rev });
  } catch (error) {
    if (!hasCode(error, 'PRECONDITION_FAILED')) throw error;
    console.log('changed meanwhile');
  }
}

export async function idempotentWrite(client: ThemisClient): Promise<void> {
  const orders = await client.createCollection({ name: 'orders' });
  const once = { idempotencyKey: 'cart-17' };
  await orders.insert({ item: 'book' }, once);
  await orders.insert({ item: 'book' }, once); // a retry, for example after a double click
  console.log(`${(await orders.info({ exactCount: true })).count} order`);
}

export async function largeIntegers(client: ThemisClient): Promise<void> {
  const things = await client.createCollection({ name: 'things' });
  await things.put('a', { n: 9007199254740993n });
  console.log(String((await things.get('a'))?.['n']));
}
