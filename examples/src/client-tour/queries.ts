import { aql, type Collection, type ThemisClient } from '@themisdb/client';

// AQL: bind parameters, cursors, grouping, upserts and time travel.

async function people(client: ThemisClient): Promise<Collection> {
  const users = await client.createCollection({ name: 'users' });
  await users.batchPut([
    { _key: 'ada', name: 'Ada', age: 36, city: 'London' },
    { _key: 'bob', name: 'Bob', age: 24, city: 'London' },
    { _key: 'eve', name: 'Eve', age: 41, city: 'Rome' },
  ]);
  return users;
}

export async function bindValues(client: ThemisClient): Promise<void> {
  const users = await people(client);
  const age = 25;
  const query = aql`FOR u IN ${users} FILTER u.age > ${age} SORT u.name RETURN u.name`;
  console.log((await client.query<string>(query).all()).join(', '));
}

export async function rowByRow(client: ThemisClient): Promise<void> {
  // The cursor fetches pages on demand and closes when the loop exits.
  for await (const row of client.query<number>('FOR i IN 1..100000 RETURN i')) {
    console.log(row);
    if (row === 3) break;
  }
}

export async function groups(client: ThemisClient): Promise<void> {
  const users = await people(client);
  const query = aql`
    FOR u IN ${users}
      COLLECT city = u.city AGGREGATE people = COUNT(1)
      SORT city
      RETURN CONCAT(city, " ", people)`;
  for await (const line of client.query<string>(query)) console.log(line);
}

export async function upsert(client: ThemisClient): Promise<void> {
  const visits = await client.createCollection({ name: 'visits' });
  const page = 'home';
  const query = aql`
    UPSERT { _key: ${page} } INSERT { _key: ${page}, count: 1 } UPDATE { count: OLD.count + 1 }
      IN ${visits} RETURN NEW.count`;
  for (let i = 0; i < 3; i++) console.log(await client.query<number>(query).first());
}

export async function timeTravel(client: ThemisClient): Promise<void> {
  const prices = await client.createCollection({ name: 'prices' });
  const before = await prices.put('tea', { euros: 2 });
  await prices.patch('tea', { euros: 3 });
  const query = aql`FOR p IN ${prices} RETURN p.euros`;
  const then = await client.query<number>(query, { asOf: before._rev }).first();
  console.log(`${await client.query<number>(query).first()}, before ${then}`);
}
