import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { ThemisClient } from '@themisdb/client';
import { makeConfig, startServer, type RunningServer } from '@themisdb/server';
import { datasets, isoDate, readCsv, readJson } from './datasets.ts';
import { loadAll } from './load.ts';
import { queries } from './queries.ts';

// Checks the demo's results by recomputing them from the data files, without the database.

type Row = Record<string, unknown>;
type Expected = () => Row[];

function groupBy<T>(items: readonly T[], key: (item: T) => string): Map<string, T[]> {
  const groups = new Map<string, T[]>();
  for (const item of items) {
    const name = key(item);
    const group = groups.get(name);
    if (group === undefined) groups.set(name, [item]);
    else group.push(item);
  }
  return groups;
}

const sum = (values: readonly number[]): number => values.reduce((a, b) => a + b, 0);
const mean = (values: readonly number[]): number => sum(values) / values.length;

interface Route {
  readonly from: string;
  readonly to: string;
  readonly flights: number;
}

const routes = (): Route[] =>
  readCsv('flights-airport.csv').map((r) => ({
    from: r['origin']!,
    to: r['destination']!,
    flights: Number(r['count']),
  }));

interface Flight {
  readonly date: string;
  readonly delay: number;
  readonly distance: number;
  readonly origin: string;
}

const flights = (): Flight[] => readJson('flights-20k.json') as unknown as Flight[];

interface Movie {
  readonly Title: string | number | null;
  readonly Director: string | null;
  readonly 'Major Genre': string | null;
  readonly 'Release Date': string;
  readonly 'Production Budget': number | null;
  readonly 'Worldwide Gross': unknown;
  readonly 'IMDB Rating': number | null;
}

const movies = (): Movie[] => readJson('movies.json') as unknown as Movie[];

/** Returns a comparator: numbers numerically, text by code point, descending where requested. */
function order(...keys: [string, 1 | -1][]): (a: Row, b: Row) => number {
  return (a, b) => {
    for (const [key, direction] of keys) {
      const [x, y] = [a[key] as string, b[key] as string];
      if (x !== y) return x < y ? -direction : direction;
    }
    return 0;
  };
}

function metresFromCanyon(airport: Row): number {
  const radians = (degrees: unknown): number => (Number(degrees) * Math.PI) / 180;
  const [latitude, longitude] = [radians(36.1), radians(-112.1)];
  const [phi, lambda] = [radians(airport['latitude']), radians(airport['longitude'])];
  const cosine =
    Math.sin(phi) * Math.sin(latitude) +
    Math.cos(phi) * Math.cos(latitude) * Math.cos(lambda - longitude);
  return 6_371_000 * Math.acos(cosine);
}

const vectors = new Map(
  datasets
    .find(({ spec }) => spec.name === 'words')!
    .rows()
    .map((row) => [row['_key'] as string, row['embedding'] as number[]]),
);

function wordsNear(target: readonly number[]): string[] {
  return [...vectors]
    .map(([word, v]) => ({ word, score: sum(v.map((x, i) => x * target[i]!)) / Math.hypot(...v) }))
    .sort(order(['score', -1]))
    .map(({ word }) => word);
}

const expected: Readonly<Record<string, Expected>> = {
  'airports-by-state': () =>
    [
      ...groupBy(
        readCsv('airports.csv').filter((a) => a['state']),
        (a) => a['state']!,
      ),
    ]
      .map(([state, list]) => ({ state, airports: list.length }))
      .sort(order(['airports', -1], ['state', 1]))
      .slice(0, 5),

  'busiest-airports': () => {
    const city = new Map(readCsv('airports.csv').map((a) => [a['iata']!, a['city']]));
    return [...groupBy(routes(), (r) => r.from)]
      .map(([iata, list]) => ({
        iata,
        city: city.get(iata),
        departures: sum(list.map((r) => r.flights)),
        destinations: list.length,
      }))
      .sort(order(['departures', -1]))
      .slice(0, 5);
  },

  'one-way-routes': () => {
    const known = new Set(routes().map((r) => `${r.from}-${r.to}`));
    return routes()
      .filter((r) => r.flights >= 50 && !known.has(`${r.to}-${r.from}`))
      .map((r) => ({ route: `${r.from}-${r.to}`, flights: r.flights }))
      .sort(order(['flights', -1], ['route', 1]))
      .slice(0, 5);
  },

  'one-stop': () => {
    const from = groupBy(routes(), (r) => r.from);
    return from
      .get('ITH')!
      .map((first) => ({
        via: first.to,
        places: new Set((from.get(first.to) ?? []).map((r) => r.to).filter((to) => to !== 'ITH'))
          .size,
      }))
      .filter((row) => row.places > 0)
      .sort(order(['places', -1], ['via', 1]));
  },

  changes: () => {
    const from = groupBy(routes(), (r) => r.from);
    const depths = new Map([['ITH', 0]]);
    for (const [iata, depth] of depths) {
      for (const { to } of from.get(iata) ?? []) if (!depths.has(to)) depths.set(to, depth + 1);
    }
    depths.delete('ITH');
    return [...groupBy([...depths.values()], String)]
      .map(([depth, airports]) => ({ changes: Number(depth) - 1, airports: airports.length }))
      .sort(order(['changes', 1]));
  },

  'best-connected': () => {
    const airports = readCsv('airports.csv').map((a) => a['iata']!);
    const from = groupBy(routes(), (r) => r.from);
    const all = [...new Set([...airports, ...routes().flatMap((r) => [r.from, r.to])])];
    let ranks = new Map(all.map((iata) => [iata, 1 / all.length]));
    for (let round = 0; round < 100; round++) {
      const stuck = sum(all.filter((iata) => !from.has(iata)).map((iata) => ranks.get(iata)!));
      const next = new Map(all.map((iata) => [iata, (0.15 + 0.85 * stuck) / all.length]));
      for (const [iata, list] of from) {
        const share = (0.85 * ranks.get(iata)!) / list.length;
        for (const { to } of list) next.set(to, next.get(to)! + share);
      }
      ranks = next;
    }
    const city = new Map(readCsv('airports.csv').map((a) => [a['iata']!, a['city']]));
    return [...ranks]
      .sort(([, a], [, b]) => b - a)
      .slice(0, 5)
      .map(([iata, rank]) => ({
        iata,
        city: city.get(iata),
        percent: Math.round(rank * 10000) / 100,
      }));
  },

  'near-the-grand-canyon': () => {
    return readCsv('airports.csv')
      .map((a) => ({ name: a['name'], metres: metresFromCanyon(a) }))
      .sort(order(['metres', 1]) as never)
      .slice(0, 5)
      .map(({ name, metres }) => ({ name, km: Math.round(metres / 1000) }));
  },

  'delays-by-airport': () =>
    [...groupBy(flights(), (f) => f.origin)]
      .filter(([, list]) => list.length >= 200)
      .map(([origin, list]) => ({
        origin,
        flights: list.length,
        delay: Math.round(mean(list.map((f) => f.delay)) * 100) / 100,
        exact: mean(list.map((f) => f.delay)),
        worst: Math.max(...list.map((f) => f.delay)),
      }))
      .sort(order(['exact', -1], ['origin', 1]))
      .slice(0, 5)
      .map(({ exact: _, ...row }) => row),

  'delays-by-hour': () =>
    [...groupBy(flights(), (f) => f.date.slice(11, 13))]
      .map(([hour, list]) => {
        const late = list.filter((f) => f.delay > 15).length;
        return {
          hour: Number(hour),
          flights: list.length,
          late_percent: Math.floor((1000 * late) / list.length) / 10,
        };
      })
      .sort(order(['hour', 1])),

  'long-flights-from-honolulu': () =>
    flights()
      .filter((f) => f.origin === 'HNL' && f.date.startsWith('2001/01/05'))
      .map((f) => ({
        date: f.date.replaceAll('/', '-').replace(' ', 'T'),
        distance: f.distance,
        delay: f.delay,
      }))
      .sort(order(['distance', -1], ['date', 1]))
      .slice(0, 3),

  directors: () =>
    [
      ...groupBy(
        movies().filter((m) => m.Director !== null && m['IMDB Rating'] !== null),
        (m) => m.Director!,
      ),
    ]
      .filter(([, list]) => list.length >= 5)
      .map(([director, list]) => {
        const rating = mean(list.map((m) => m['IMDB Rating']!));
        const best = list
          .map((m) => ({
            rating: m['IMDB Rating']!,
            title: m.Title === null ? '' : String(m.Title),
          }))
          .sort(order(['rating', -1], ['title', 1]) as never)[0]!;
        return {
          director,
          films: list.length,
          exact: rating,
          rating: Math.round(rating * 100) / 100,
          best: best.title,
        };
      })
      .sort(order(['exact', -1], ['director', 1]))
      .slice(0, 5)
      .map(({ exact: _, ...row }) => row),

  monsters: () =>
    movies()
      .filter((m) => /\bmonster/i.test(String(m.Title)) && !/\binc\b/i.test(String(m.Title)))
      .map((m) => ({
        released: isoDate(m['Release Date']),
        title: String(m.Title).replaceAll(/\bmonster('?s)?\b/gi, '*$&*'),
      }))
      .sort(order(['released', 1]) as never)
      .slice(0, 5),

  flops: () =>
    movies()
      .filter((m) => (m['Production Budget'] ?? 0) > 0 && typeof m['Worldwide Gross'] === 'number')
      .map((m) => ({
        title: String(m.Title),
        year: Number(isoDate(m['Release Date'])?.slice(0, 4)),
        loss: m['Production Budget']! - (m['Worldwide Gross'] as number),
      }))
      .filter((m) => m.loss > 0)
      .sort(order(['loss', -1], ['title', 1]))
      .slice(0, 5)
      .map(({ title, year, loss }) => ({ title, year, loss_millions: Math.floor(loss / 1e6) })),

  'genres-by-decade': () => {
    const counted = movies()
      .map((m) => ({
        genre: m['Major Genre'],
        year: Number(isoDate(m['Release Date'])?.slice(0, 4)),
      }))
      .filter((m) => m.genre !== null && m.year >= 1960 && m.year < 2010);
    return [...groupBy(counted, (m) => String(Math.floor(m.year / 10) * 10))]
      .map(([decade, list]) => {
        const [top] = [...groupBy(list, (m) => m.genre!)]
          .map(([genre, films]) => ({ genre, films: films.length }))
          .sort(order(['films', -1], ['genre', 1]));
        return { decade: Number(decade), genre: top!.genre, films: top!.films };
      })
      .sort(order(['decade', 1]));
  },

  cars: () => {
    const list = readJson('cars.json').filter(
      (c) => c['Miles_per_Gallon'] !== null && /^(1970|1982)/.test(String(c['Year'])),
    );
    return [...groupBy(list, (c) => `${String(c['Origin'])}|${String(c['Year']).slice(0, 4)}`)]
      .map(([key, group]) => ({
        origin: key.split('|')[0],
        year: Number(key.split('|')[1]),
        cars: group.length,
        mpg: Math.floor(mean(group.map((c) => c['Miles_per_Gallon'] as number)) * 10) / 10,
      }))
      .sort(order(['origin', 1], ['year', 1]));
  },

  'best-months': () =>
    [...groupBy(readCsv('stocks.csv'), (s) => s['symbol']!)]
      .map(([symbol, list]) => {
        const sorted = list
          .map((s) => ({ date: isoDate(s['date'])!, price: Number(s['price']) }))
          .sort(order(['date', 1]) as never);
        const gains = sorted.slice(1).map((s, i) => ({
          month: s.date.slice(0, 7),
          gain_percent: Math.floor(1000 * (s.price / sorted[i]!.price - 1)) / 10,
        }));
        return { symbol, ...gains.sort(order(['gain_percent', -1], ['month', 1]))[0]! };
      })
      .sort(order(['symbol', 1])),

  weather: () =>
    [...groupBy(readCsv('weather.csv'), (w) => `${w['location']}|${w['date']!.slice(0, 4)}`)]
      .map(([key, list]) => ({
        location: key.split('|')[0],
        year: Number(key.split('|')[1]),
        rainy: list.filter((w) => Number(w['precipitation']) > 0).length,
        hottest: Math.max(...list.map((w) => Number(w['temp_max']))),
        coldest: Math.min(...list.map((w) => Number(w['temp_min']))),
      }))
      .sort(order(['location', 1], ['year', 1])),

  'hottest-weeks': () => {
    const days = readCsv('weather.csv').filter(
      (w) => w['location'] === 'Seattle' && w['date']! >= '2015-01-01',
    );
    const weeks = days.slice(6).map((day, i) => ({
      month: day['date']!.slice(0, 7),
      average: mean(days.slice(i, i + 7).map((w) => Number(w['temp_max']))),
    }));
    return [...groupBy(weeks, ({ month }) => month)].map(([month, list]) => {
      const hottest = Math.max(...list.map(({ average }) => average));
      return { month, celsius: Math.round(hottest * 10) / 10 };
    });
  },

  'mark-hubs': () => {
    const city = new Map(readCsv('airports.csv').map((a) => [a['iata']!, a['city']]));
    return [...groupBy(routes(), (r) => r.from)]
      .filter(([, list]) => list.length >= 100)
      .map(([iata]) => ({ iata, city: city.get(iata), was: false, is: true }))
      .sort(order(['iata', 1]));
  },

  queen: () => {
    const given = ['king', 'man', 'woman'];
    const [king, man, woman] = given.map((word) => vectors.get(word)!);
    return wordsNear(king!.map((x, i) => x - man![i]! + woman![i]!))
      .filter((word) => !given.includes(word))
      .slice(0, 3)
      .map((word) => ({ word }));
  },

  'all-models': () => {
    const [wettest] = readCsv('weather.csv')
      .filter((day) => day['location'] === 'Seattle')
      .sort((a, b) => Number(b['precipitation']) - Number(a['precipitation']));
    const alike = new RegExp(
      `\\b(${wordsNear(vectors.get('rain')!).slice(0, 4).join('|')})s?\\b`,
      'i',
    );
    const [film] = movies()
      .filter((m) => alike.test(String(m.Title)))
      .sort((a, b) => (b['IMDB Rating'] ?? 0) - (a['IMDB Rating'] ?? 0));
    const reached = new Set(
      routes()
        .filter((r) => r.from === 'SEA')
        .map((r) => r.to),
    );
    return readCsv('airports.csv')
      .filter((a) => reached.has(a['iata']!) && metresFromCanyon(a) < 500_000)
      .map((a) => ({ day: wettest!['date'], fly_to: a['city'], film: film!.Title }))
      .sort(order(['fly_to', 1]));
  },

  'count-hubs': () => [
    { hubs: [...groupBy(routes(), (r) => r.from)].filter(([, list]) => list.length >= 100).length },
  ],
};

describe('the demonstration', () => {
  let server: RunningServer;
  let client: ThemisClient;

  beforeAll(async () => {
    server = await startServer(makeConfig({ port: 0, engine: 'memory', 'log-level': 'error' }));
    client = new ThemisClient({ url: server.url, namespace: 'demo' });
    await loadAll(client, () => {});
  });

  afterAll(async () => {
    await client.close();
    await server.stop({ graceMs: 1_000 });
  });

  test('has a check for every query', () => {
    expect(Object.keys(expected).sort()).toEqual(queries.map((query) => query.name).sort());
  });

  test.each(queries)('$name', async ({ name, text, params }) => {
    const rows = await client.query<Row>(text, params ?? {}).all();
    expect(rows.length).toBeGreaterThan(0);
    expect(rows).toEqual(expected[name]!());
  });

  test('a join on a unique column is not estimated to multiply the rows', async () => {
    const query = `FOR f IN flights FILTER f.destination == "SFO" AND f.delay > 100
      FOR a IN airports FILTER a.iata == f.origin COLLECT s = a.state WITH COUNT INTO n RETURN { s, n }`;
    const { nodes } = (await client.explain(query)) as {
      nodes: { text: string; estimatedRows: number }[];
    };
    const [scanned, joined] = ['flights', 'airports'].map(
      (name) => nodes.find(({ text }) => text.includes(` IN ${name} `))!.estimatedRows,
    );
    expect(joined).toBeLessThanOrEqual(scanned!);
  });

  test('the SQL in the README finds the worst delays', async () => {
    const readme = readFileSync(new URL('../../README.md', import.meta.url), 'utf8');
    const cities = new Map(readCsv('airports.csv').map((a) => [a['iata']!, a['city']!]));
    const reached = new Set(routes().flatMap((r) => (r.from === 'SEA' ? [r.to] : [])));
    const worst = [
      ...groupBy(
        flights().filter((f) => reached.has(f.origin)),
        (f) => cities.get(f.origin)!,
      ),
    ]
      .map(([city, list]) => ({ city, delay: Math.round(mean(list.map((f) => f.delay))) }))
      .sort(order(['delay', -1], ['city', 1]));
    expect((await client.sql(/```sql\n([^]*?)```/.exec(readme)![1]!)).rows).toEqual(
      worst.slice(0, 3),
    );
  });

  test('the query in the README returns the rows shown there', async () => {
    const readme = readFileSync(new URL('../../README.md', import.meta.url), 'utf8');
    const [, query, shown] = /```aql\n([^]*?)```\s+```json\n([^]*?)\n```/.exec(readme)!;
    const rows = await client.query(query!).all();
    expect(rows.map((row) => JSON.stringify(row))).toEqual(shown!.split('\n'));
  });
});
