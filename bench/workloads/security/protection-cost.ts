import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import pg from 'pg';
import { familyCpuSeconds, untilQuiet } from '../../harness/cpu-time.ts';
import { inTurn } from '../../harness/percentiles.ts';
import { sqlUrlOf } from '../../harness/programs.ts';
import { startThemis, type ThemisServer } from '../../harness/themis.ts';
import { ours, type Context, type Result, type Workload } from '../../harness/workload.ts';
import { probe, probeFlags } from '../cost/meters.ts';

const dimension = 128;
const words = 2000;
const series = 20;

/** Each execution gets another number, so that no result can be reused. */
type Statement = (table: string, n: number) => [text: string, values: unknown[]];

interface Comparison {
  readonly what: string;
  /** With the protection, and without it. */
  readonly sides: readonly (readonly [client: pg.Client, table: string])[];
  readonly statement: Statement;
  readonly count: number;
}

const ofWords =
  (columns: string): Statement =>
  (table, n) => [
    `SELECT ${columns} FROM ${table} WHERE to_tsvector('simple', body) @@ to_tsquery('simple', $1)
     ORDER BY ts_rank(to_tsvector('simple', body), to_tsquery('simple', $1)) DESC LIMIT 10`,
    [`w${n % words}`],
  ];

const searches: Record<string, Statement> = {
  'text search, ten keys': ofWords('id'),
  'text search, ten texts': ofWords('id, body'),
  'vector search, ten keys': (table, n) => [
    `SELECT id FROM ${table} ORDER BY embedding <-> $1 LIMIT 10`,
    [
      JSON.stringify(
        Array.from({ length: dimension }, (_, d) => Math.sin(n * (d + 1.5)).toFixed(3)).map(Number),
      ),
    ],
  ],
  'geo search, ten keys': (table, n) => [
    `SELECT id FROM ${table} ORDER BY place <-> ST_MakePoint($1, $2) LIMIT 10`,
    [7 + Math.sin(n), 50 + Math.cos(3 * n)],
  ],
};

const average: Statement = (table, n) => [
  `SELECT avg(value) FROM ${table} WHERE patient = $1`,
  [`p${n % series}`],
];

export const protectionCost: Workload = {
  name: 'protection-cost',
  title: 'encrypted searches and audited lookups, against the same on a plain table',
  defaults: { rows: 20_000, rounds: 5 },
  async *run(context) {
    const encryptionKeys = join(context.folder, 'field.keys');
    writeFileSync(encryptionKeys, Buffer.alloc(32, 1).toString('base64'), { mode: 0o600 });
    const nodeFlags = probeFlags(context.folder);
    const themis = await startThemis({ ...context, nodeFlags }, { encryptionKeys });
    const clients: pg.Client[] = [];
    const connect = async (database: string, setup: string): Promise<pg.Client> => {
      if (clients.length > 0) await clients[0]!.query(`CREATE DATABASE ${database}`);
      const client = new pg.Client(new URL(`/${database}`, sqlUrlOf(themis)).href);
      clients.push(client);
      await client.connect();
      await client.query(setup);
      return client;
    };
    try {
      await connect('postgres', 'CREATE ROLE reader');
      const wants = (part: string): boolean =>
        context.only.length === 0 || context.only.includes(part);
      // Encrypted tables come last, because they make all transactions of the server check for them.
      if (wants('audit')) yield* compare(context, themis, await audited(context, connect));
      if (wants('encryption')) yield* compare(context, themis, await encrypted(context, connect));
    } finally {
      for (const client of clients) await client.end();
      await themis.stop();
    }
  },
};

type Connect = (database: string, setup: string) => Promise<pg.Client>;

/** A role reads, as on any server with users. */
async function audited({ rows }: Context, connect: Connect): Promise<Comparison[]> {
  const table = (name: string, options = ''): string =>
    `CREATE TABLE ${name} (id int PRIMARY KEY, name text) ${options}; GRANT SELECT ON ${name} TO reader;
     INSERT INTO ${name} SELECT i, md5(i::text) FROM generate_series(0, ${rows}) i;`;
  const clinic = await connect('clinic', `${table('patients', 'WITH (audit)')} ${table('wards')}`);
  const shop = await connect('shop', table('wards'));
  for (const client of [clinic, shop]) await client.query('SET ROLE reader');
  const statement: Statement = (name, n) => [
    `SELECT name FROM ${name} WHERE id = $1`,
    [(n * 7919) % rows],
  ];
  const plain = [shop, 'wards'] as const;
  return [
    { what: 'audited lookup', sides: [[clinic, 'patients'], plain], statement, count: 5000 },
    {
      what: 'lookup beside an audited table',
      sides: [[clinic, 'wards'], plain],
      statement,
      count: 5000,
    },
  ];
}

async function encrypted({ rows }: Context, connect: Connect): Promise<Comparison[]> {
  const encrypting = (...names: string[]): string =>
    `WITH (encryption = '${JSON.stringify({ fields: Object.fromEntries(names.map((name) => [name, []])) })}')`;
  const tables = (prefix: string, ofNotes = '', ofVitals = ''): string =>
    `CREATE TABLE ${prefix}notes (id int PRIMARY KEY, body text, embedding vector(${dimension}), place geography) ${ofNotes};
     INSERT INTO ${prefix}notes SELECT i,
       (SELECT string_agg('w' || (i * k * 31 + k * k) % ${words}, ' ') FROM generate_series(1, 30) k),
       (SELECT array_agg(sin(i * (d + 0.5))) FROM generate_series(1, ${dimension}) d)::vector,
       ST_MakePoint(7 + sin(i * 1.1), 50 + cos(i * 1.7)) FROM generate_series(1, ${rows}) i;
     CREATE INDEX ON ${prefix}notes USING gin (to_tsvector('simple', body));
     CREATE INDEX ON ${prefix}notes USING hnsw (embedding vector_l2_ops);
     CREATE INDEX ON ${prefix}notes USING gist (place);
     CREATE TABLE ${prefix}vitals () USING timeseries ${ofVitals};
     INSERT INTO ${prefix}vitals (time, patient, value) SELECT timestamptz '2024-01-01' + i * interval '1 s', 'p' || i % ${series}, 60 + i % 41
       FROM generate_series(1, ${10 * rows}) i`;
  const client = await connect('records', tables('plain_'));
  await client.query(
    tables('secret_', encrypting('body', 'embedding', 'place'), encrypting('value')),
  );
  const sidesOf = (table: string): Comparison['sides'] => [
    [client, `secret_${table}`],
    [client, `plain_${table}`],
  ];
  return [
    ...Object.entries(searches).map(([what, statement]) => ({
      what: `encrypted ${what}`,
      sides: sidesOf('notes'),
      statement,
      count: 500,
    })),
    { what: 'encrypted series, average', sides: sidesOf('vitals'), statement: average, count: 500 },
  ];
}

/** Calls depend far less on the machine than the time does, but leave out the ciphers and hashes, which are native code. */
async function* compare(
  { rounds, scale, folder }: Context,
  themis: ThemisServer,
  comparisons: readonly Comparison[],
): AsyncIterable<Result> {
  await untilQuiet(themis.pid);
  const sent = new Map<Comparison['sides'][number], number>();
  const send = async (
    { statement, count }: Comparison,
    side: Comparison['sides'][number],
  ): Promise<number> => {
    const [client, table] = side;
    const first = sent.get(side) ?? 0;
    const total = Math.ceil(count * scale);
    for (let n = first; n < first + total; n++) await client.query(...statement(table, n));
    sent.set(side, first + total);
    // The audit log is written a second later.
    if (table === 'patients') await sleep(1100);
    return total;
  };
  for (const each of comparisons) {
    const [protectedUs, plainUs] = await inTurn(each.sides, rounds, async (side) => {
      const before = familyCpuSeconds(themis.pid);
      const total = await send(each, side);
      return (1e6 * (familyCpuSeconds(themis.pid) - before)) / total;
    });
    const note = `${protectedUs!.toFixed(0)} µs against ${plainUs!.toFixed(0)} µs`;
    yield ours(`${each.what}: CPU time`, protectedUs! / plainUs!, 'times', note);
  }
  for (const each of comparisons) {
    const calls: number[] = [];
    for (const side of each.sides) {
      const end = await probe('calls')([themis], folder);
      const total = await send(each, side);
      calls.push((await end())['calls']! / total);
    }
    const note = calls.map((count) => count.toFixed(0)).join(' against ');
    yield ours(`${each.what}: calls`, calls[0]! / calls[1]!, 'times', note);
  }
}
