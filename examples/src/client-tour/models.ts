import { aql, type ThemisClient } from '@themisdb/client';

// Graphs, vectors, full-text search, time series and geospatial data in one database.

export async function graph(client: ThemisClient): Promise<void> {
  const people = await client.createCollection({ name: 'people' });
  await people.batchPut([{ _key: 'ada' }, { _key: 'bob' }, { _key: 'eve' }]);
  const knows = await client.createCollection({ name: 'knows', type: 'edge' });
  await knows.insert({ _from: 'people/ada', _to: 'people/bob', years: 3 });
  await knows.insert({ _from: 'people/bob', _to: 'people/eve', years: 4 });
  console.log(`${(await client.graphTraverse('people/ada', 2)).length} people`);
  const ends = { start: 'people/ada', target: 'people/eve' };
  for (const path of await client.shortestPath({ ...ends, weight: 'years' })) {
    console.log(`${path.edges.length} steps, ${path.weight} years`);
  }
}

export async function vectors(client: ThemisClient): Promise<void> {
  const spec = { name: 'words', model: 'vector', vector: { dimension: 2 } } as const;
  const words = await client.createCollection(spec);
  await words.put('cat', { embedding: [1, 0.1] });
  await words.put('car', { embedding: [0.1, 1] });
  for (const hit of await client.vectorSearch([1, 0], 1)) console.log(hit.entity?.['_key']);
}

export async function texts(client: ThemisClient): Promise<void> {
  const notes = await client.createCollection({ name: 'notes' });
  await notes.createIndex({ fields: ['text'], type: 'text' });
  await notes.put('roof', { text: 'Solar panels on a flat roof' });
  await notes.put('sea', { text: 'Wind over the sea, solar on land' });
  for (const hit of await client.search('solar "flat roof"')) console.log(hit.entity['_key']);
}

export async function wordsAndVectors(client: ThemisClient): Promise<void> {
  const spec = { name: 'pets', model: 'vector', vector: { dimension: 2 } } as const;
  const pets = await client.createCollection(spec);
  await pets.createIndex({ fields: ['text'], type: 'text' });
  await pets.put('tom', { text: 'a red cat', embedding: [1, 0.1] });
  await pets.put('rex', { text: 'a dog', embedding: [1, 0.2] });
  const [best] = await client.hybridSearch({ query: 'cat', embedding: [1, 0] });
  console.log(best?.entity?.['_key']);
}

export async function timeSeries(client: ThemisClient): Promise<void> {
  await client.createCollection({ name: 'weather', model: 'timeseries' });
  const times = [0, 1, 2].map((hour) => Date.UTC(2026, 11, 1, hour));
  const tags = { city: 'Berlin' };
  await client.tsPut({
    collection: 'weather',
    series: [{ tags, times, values: [1.5, 3.5, 8.5] }],
  });
  const functions = ['avg'];
  const [berlin] = await client.tsAggregate({
    collection: 'weather',
    tags,
    every: 'PT2H',
    functions,
  });
  console.log(berlin?.columns['avg']?.[0]);
}

export async function places(client: ThemisClient): Promise<void> {
  const towns = await client.createCollection({ name: 'towns' });
  await towns.put('potsdam', { at: [13.06, 52.4] });
  await towns.put('rome', { at: [12.48, 41.89] });
  const berlin = [13.37, 52.52];
  const query = aql`FOR t IN ${towns} SORT GEO_DISTANCE(t.at, ${berlin}) LIMIT 1 RETURN t._key`;
  console.log(await client.query<string>(query).first());
}
