import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { parse } from 'csv-parse/sync';
import type { CollectionSpecBody, GraphSpecBody, IndexSpecBody } from '@themisdb/protocol';

/** A demo collection: its definition, and its rows from a public data set. */
export interface Dataset {
  readonly spec: CollectionSpecBody;
  readonly indexes: readonly IndexSpecBody[];
  /** The file of the data. NOTICE gives its origin and licence. */
  readonly source: string;
  rows(): Record<string, unknown>[];
}

const folder = join(dirname(createRequire(import.meta.url).resolve('vega-datasets')), '../data');

function readText(name: string): string {
  return readFileSync(join(folder, name), 'utf8');
}

export function readJson(name: string): Record<string, unknown>[] {
  return JSON.parse(readText(name)) as Record<string, unknown>[];
}

export function readCsv(name: string): Record<string, string>[] {
  return parse(readText(name), { columns: true, skip_empty_lines: true }) as Record<
    string,
    string
  >[];
}

const airports: Dataset = {
  source: 'airports.csv',
  spec: {
    name: 'airports',
    model: 'relational',
    columns: [
      { name: 'iata', type: 'string', notNull: true, unique: true },
      { name: 'name', type: 'string', notNull: true },
      { name: 'city', type: 'string' },
      { name: 'state', type: 'string' },
      { name: 'country', type: 'string', notNull: true },
      { name: 'latitude', type: 'float', notNull: true },
      { name: 'longitude', type: 'float', notNull: true },
      { name: 'hub', type: 'bool', notNull: true, default: false },
    ],
  },
  indexes: [
    { name: 'by_state', fields: ['state', 'city'] },
    { name: 'places', type: 'geo', fields: ['latitude', 'longitude'] },
    { name: 'names', type: 'text', fields: ['name'], analyzer: 'text_en' },
  ],
  rows: () =>
    readCsv('airports.csv').map((row) => ({
      _key: row['iata'],
      iata: row['iata'],
      name: row['name'],
      city: row['city'] || null,
      state: row['state'] || null,
      country: row['country'],
      latitude: Number(row['latitude']),
      longitude: Number(row['longitude']),
    })),
};

const routes: Dataset = {
  source: 'flights-airport.csv',
  spec: { name: 'routes', type: 'edge' },
  indexes: [{ name: 'by_flights', fields: ['flights'] }],
  rows: () =>
    readCsv('flights-airport.csv').map((row) => ({
      _key: `${row['origin']}-${row['destination']}`,
      _from: `airports/${row['origin']}`,
      _to: `airports/${row['destination']}`,
      flights: Number(row['count']),
    })),
};

/** The routes as a graph. */
export const graph: GraphSpecBody = {
  name: 'air',
  edgeDefinitions: [{ collection: 'routes', from: ['airports'], to: ['airports'] }],
};

const flights: Dataset = {
  source: 'flights-20k.json',
  spec: { name: 'flights' },
  indexes: [{ name: 'by_origin', fields: ['origin', 'date'], storedValues: ['delay', 'distance'] }],
  rows: () =>
    readJson('flights-20k.json').map((row, i) => ({
      _key: String(i),
      ...row,
      date: String(row['date']).replace(' ', 'T').replaceAll('/', '-'),
    })),
};

const birdstrikes: Dataset = {
  source: 'birdstrikes.csv',
  spec: {
    name: 'birdstrikes',
    schema: {
      level: 'moderate',
      message: 'a cost or a speed cannot be negative',
      rule: {
        properties: {
          cost: { type: 'number', minimum: 0 },
          knots: { type: ['number', 'null'], minimum: 0 },
        },
      },
    },
  },
  indexes: [
    { name: 'by_species', fields: ['species', 'date'] },
    { name: 'by_cost', fields: ['cost'] },
  ],
  rows: () =>
    readCsv('birdstrikes.csv')
      .filter((row) => row['Flight Date']! >= '2000')
      .map((row, i) => ({
        _key: String(i),
        date: row['Flight Date'],
        airport: row['Airport Name'],
        aircraft: row['Aircraft Make Model'],
        phase: row['Phase of flight'],
        species: row['Wildlife Species'],
        cost: Number(row['Cost Total $']),
        knots: row['Speed IAS in knots'] ? Number(row['Speed IAS in knots']) : null,
      })),
};

const penguins: Dataset = {
  source: 'penguins.json',
  spec: { name: 'penguins' },
  indexes: [{ name: 'by_island', fields: ['Island'] }],
  rows: () => readJson('penguins.json').map((row, i) => ({ _key: String(i), ...row })),
};

const unemployment: Dataset = {
  source: 'unemployment-across-industries.json',
  spec: { name: 'unemployment' },
  indexes: [{ name: 'by_industry', fields: ['industry', 'date'], unique: true }],
  rows: () =>
    readJson('unemployment-across-industries.json').map((row) => ({
      industry: row['series'],
      date: String(row['date']).slice(0, 10),
      thousands: row['count'],
    })),
};

const weather: Dataset = {
  source: 'weather.csv',
  spec: { name: 'weather', model: 'timeseries' },
  indexes: [],
  // One series per city and measure, with one point per day.
  rows: () =>
    readCsv('weather.csv').flatMap(({ location, date, ...measures }) =>
      ['precipitation', 'temp_max', 'temp_min', 'wind'].map((measure) => ({
        time: date,
        value: Number(measures[measure]),
        location,
        measure,
      })),
    ),
};

/** Words with their GloVe embeddings. The vector tutorial uses the same file. */
const words: Dataset = {
  source: 'words.jsonl',
  spec: { name: 'words', model: 'vector', vector: { dimension: 50 } },
  indexes: [],
  rows: () =>
    readFileSync(join(import.meta.dirname, '../data/words.jsonl'), 'utf8')
      .trimEnd()
      .split('\n')
      .map((line) => JSON.parse(line) as Record<string, unknown>),
};

export const datasets: readonly Dataset[] = [
  airports,
  routes,
  flights,
  birdstrikes,
  penguins,
  unemployment,
  weather,
  words,
];
