import type { Words } from '../../i18n/language.ts';
import { shownName, type CollectionBody } from '@themisdb/protocol';
import { sqlSelection } from '../../components/filters/sql-selection.ts';
import { isTable } from '../../lib/tables.ts';

export interface ExampleQuery {
  readonly title: Words<string>;
  readonly text: string;
  readonly typed?: Readonly<Record<string, string>>;
  /** The demo collections that the query reads. */
  readonly needs: readonly string[];
}

const demo: readonly ExampleQuery[] = [
  {
    title: { en: 'The busiest airports', de: 'Die größten Flughäfen' },
    needs: ['routes', 'airports'],
    typed: { min: '100', n: '25' },
    text: `// Busiest airports, by departures of the year
FOR r IN routes
  FILTER r.flights >= @min
  COLLECT from = r._from
    AGGREGATE departures = SUM(r.flights), destinations = COUNT(1)
  SORT departures DESC
  LIMIT @n
  LET a = DOCUMENT(from)
  RETURN { iata: a.iata, name: a.name, city: a.city, state: a.state,
           departures, destinations }`,
  },
  {
    title: {
      en: 'Destinations from Aspen with one stop',
      de: 'Wohin man von Aspen mit einem Halt kommt',
    },
    needs: ['routes', 'airports'],
    typed: { start: 'airports/ASE', min: '1000' },
    text: `// Two hops from Aspen: look at it as a graph
FOR v, e IN 1..2 OUTBOUND @start routes
  PRUNE e != null AND e.flights < @min
  FILTER e.flights >= @min
  RETURN e`,
  },
  {
    title: { en: 'The longest delays, in SQL', de: 'Die längsten Verspätungen, in SQL' },
    needs: ['flights', 'airports'],
    text: `-- Airports by their average delay
SELECT a.name, count(*) AS flights, round(avg(f.delay))::integer AS minutes
FROM flights f JOIN airports a ON a._key = f.origin
GROUP BY a.name HAVING count(*) >= 50
ORDER BY minutes DESC LIMIT 20`,
  },
  {
    title: { en: 'Flight delays by hour', de: 'Zu welcher Stunde Flüge sich verspäten' },
    needs: ['flights'],
    text: `// Late flights, by hour
FOR f IN flights
  COLLECT hour = DATE_HOUR(f.date)
    AGGREGATE flights = COUNT(1), late = SUM(f.delay > 15 ? 1 : 0)
  SORT hour
  RETURN { hour, late_percent: FLOOR(1000 * late / flights) / 10, flights }`,
  },
  {
    title: {
      en: 'Words similar to coffee',
      de: 'Wörter mit ähnlicher Bedeutung wie coffee',
    },
    needs: ['words'],
    typed: { word: 'words/coffee' },
    text: `// Words near coffee, by their vectors
LET coffee = DOCUMENT(@word)
FOR w IN words
  LET score = APPROX_NEAR_COSINE(w.embedding, coffee.embedding)
  SORT score DESC
  LIMIT 15
  RETURN { word: w._key, score: ROUND(score * 100) / 100, rank: w.rank }`,
  },
];

/** Returns the examples whose collections exist. Without demo data, falls back to a generic query. */
export function examplesFor(collections: readonly CollectionBody[]): readonly ExampleQuery[] {
  const fitting = demo.filter(({ needs }) =>
    needs.every((name) => collections.some((each) => each.name === name)),
  );
  if (fitting.length > 0) return fitting;
  return [
    firstRowsOf(collections[0]),
    {
      title: { en: 'Tables and columns, in SQL', de: 'Tabellen und Spalten, in SQL' },
      needs: [],
      text: "SELECT table_name, column_name, data_type\nFROM information_schema.columns\nWHERE table_schema = 'public'\nORDER BY table_name, ordinal_position",
    },
  ];
}

function firstRowsOf(collection: CollectionBody | undefined): ExampleQuery {
  if (collection === undefined)
    return {
      title: { en: 'Squares of 1 to 10', de: 'Die Quadrate von 1 bis 10' },
      needs: [],
      text: 'SELECT i, i * i AS square\nFROM generate_series(1, 10) i',
    };
  const name = shownName(collection);
  return {
    title: {
      en: `First ${isTable(collection) ? 'rows' : 'documents'} in ${name}`,
      de: `Der Anfang von ${name}`,
    },
    needs: [],
    text: isTable(collection)
      ? `${sqlSelection(collection, [])}\nLIMIT 100`
      : `FOR d IN \`${collection.name}\`\n  LIMIT 100\n  RETURN d`,
  };
}
