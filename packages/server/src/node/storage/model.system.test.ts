// Compares a database on RocksDB with a model in memory, under a seeded sequence of operations. Unlike the memory engine,
// it has caches and temporary files, so the path that a read takes depends on the reads, writes and restarts before it.
// A seed determines the operations, but not the timing of background work.
import { backUp } from '@themisdb/backup';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { hasCode, Prng, type Log } from '@themisdb/base';
import {
  beginImport,
  embeddedCaller,
  makeDatabase,
  Session,
  unrestricted,
  type Database,
  type DatabaseTransaction,
} from '@themisdb/database';
import { NdjsonReader } from '@themisdb/protocol';
import { embeddedSql, SqlEngine } from '@themisdb/sql-session';
import { byEffort } from '@themisdb/testing/effort';
import { embedded, openData, type OpenDataOptions } from './open.ts';

const seeds = byEffort(1, 2, 10);
const scale = byEffort(1, 1, 3);
const [keyCount, stepCount] = [400 * scale, 100];

type Doc = { _key: string; n: number; g: number; text: string; v: number[]; pad: string };

/** The database or an open transaction, with the state that it must show. */
interface View {
  readonly db: DatabaseTransaction;
  readonly docs: Map<string, Doc>;
  readonly edges: Map<string, { _key: string; _from: string; _to: string }>;
  readonly points: Map<string, { tags: { host: number }; time: number; value: number }>;
}

/** An open transaction or cursor. */
type Held = { readonly view?: View; hasLostIndex?: boolean; end(): Promise<unknown> };

interface World extends View {
  readonly db: Database;
  readonly session: Session;
  readonly random: Prng;
  readonly held: Held[];
  connect(): Promise<Pick<World, 'db' | 'session'>>;
}

const indexes = [
  { name: 'n', type: 'persistent', fields: ['n'] },
  { name: 'gn', type: 'persistent', fields: ['g', 'n'], storedValues: ['text'] },
  { name: 'text', type: 'text', fields: ['text'] },
  { name: 'v', type: 'vector', fields: ['v'], params: { dimension: 4, metric: 'l2' } },
] as const;

const times = <T>(count: number, make: () => T): T[] => Array.from({ length: count }, make);
const sorted = (rows: Iterable<unknown>) => [...rows].map((row) => JSON.stringify(row)).sort();
const keyOf = (random: Prng) => `k${random.below(keyCount)}`;
const idOf = (random: Prng) => `docs/${keyOf(random)}`;
const wordOf = (random: Prng) => `w${Math.floor(random.float() ** 3 * 50)}`;
const timeOf = (random: Prng) => Date.UTC(2020, 0) + random.below(4 * keyCount) * 60_000;
/** Includes the sizes around those of the engine's batches. */
const limitOf = (random: Prng) => random.pick([1, 2, 5, 31, 32, 33, 100, 256, 257, 1100]);
const rowOf = (d: Doc | undefined) => d && [d._key, d.n, d.g, d.text, d.v, d.pad];
const docsOf = ({ docs }: View) => [...docs.values()];

function viewOf(db: DatabaseTransaction, { docs, edges, points }: View): View {
  return { db, docs: new Map(docs), edges: new Map(edges), points: new Map(points) };
}

function docOf(random: Prng): Doc {
  const padBytes = random.chance(0.02) ? random.pick([1500, 10_000, 50_000]) : random.below(15);
  const pad = Buffer.from(random.bytes(padBytes)).toString('hex');
  const text = times(1 + random.below(6), () => wordOf(random)).join(' ');
  const v = times(4, () => random.below(100));
  return { _key: keyOf(random), n: random.below(keyCount), g: random.below(8), text, v, pad };
}

/** A search in a dropped index fails with a conflict, and so does the commit of its transaction. */
const allowConflict = (held: Held) => (error: unknown) => {
  if (held.hasLostIndex !== true || !hasCode(error, 'WRITE_CONFLICT')) throw error;
};

async function expectRows({ db }: View, query: string, rows: Iterable<unknown>): Promise<void> {
  expect(sorted(await db.query(query).all()), query).toEqual(sorted(rows));
}

/** Checks the first or the last values of `expression` in the rows that `source` yields. */
async function expectEnd(
  view: View,
  random: Prng,
  source: string,
  expression: string,
  all: number[],
) {
  const [limit, sign] = [limitOf(random), random.pick([1, -1])];
  const query = `${source} SORT ${expression} ${sign > 0 ? 'ASC' : 'DESC'} LIMIT ${limit} RETURN ${expression}`;
  const rows = all.sort((a, b) => sign * (a - b)).slice(0, limit);
  expect(await view.db.query(query).all(), query).toEqual(rows);
}

const reads = {
  async get({ db, docs }, random) {
    const [keys, stored] = [
      times(limitOf(random), () => keyOf(random)),
      db.collection<Doc>('docs'),
    ];
    const found = [await stored.get(keys[0]!), ...(await stored.getMany(keys.slice(1)))];
    expect(found.map(rowOf)).toEqual(keys.map((key) => rowOf(docs.get(key))));
  },
  async peek({ db, docs }, random) {
    const limit = limitOf(random);
    const found = await db.query<Doc>(`FOR d IN docs LIMIT ${limit} RETURN d`).all();
    expect(new Set(found.map((d) => d._key)).size).toBe(Math.min(limit, docs.size));
    expect(found.map(rowOf)).toEqual(found.map((d) => rowOf(docs.get(d._key))));
  },
  async scan(view) {
    const rows = docsOf(view).map(rowOf);
    await expectRows(view, 'FOR d IN docs RETURN [d._key, d.n, d.g, d.text, d.v, d.pad]', rows);
    await expectRows(view, 'FOR e IN edges RETURN e._key', view.edges.keys());
    expect(await view.db.collection('docs').count()).toBe(rows.length);
  },
  async range(view, random) {
    const [low, g] = [random.pick([0, random.below(keyCount)]), random.below(16)];
    const high = random.pick([keyCount, low + random.below(keyCount)]);
    const source = `FOR d IN docs FILTER d.n >= ${low} AND d.n < ${high} ${g < 8 ? `AND d.g == ${g}` : ''}`;
    const docs = docsOf(view).filter((d) => d.n >= low && d.n < high && (g >= 8 || d.g === g));
    const [numbers, texts] = [docs.map((d) => d.n), docs.map((d) => d.text)];
    await expectEnd(view, random, source, 'd.n', numbers);
    if (random.chance(0.5)) await expectRows(view, `${source} RETURN d.text`, texts);
  },
  async sort(view) {
    const docs = docsOf(view).sort((a, b) => b.g - a.g || (a._key < b._key ? -1 : 1));
    const found = await view.db.query<Doc>('FOR d IN docs SORT -d.g, d._key RETURN d').all();
    expect(found.map(rowOf)).toEqual(docs.map(rowOf));
  },
  async group(view) {
    const sums = new Map<string, number>();
    for (const { text, n } of docsOf(view)) sums.set(text, (sums.get(text) ?? 0) + n);
    const query = 'FOR d IN docs COLLECT t = d.text AGGREGATE s = SUM(d.n) RETURN [t, s]';
    await expectRows(view, query, sums);
    await expectRows(view, 'FOR d IN docs RETURN DISTINCT d.text', sums.keys());
  },
  async join(view, random) {
    const g = random.below(8);
    const text = `SELECT a._key, b._key FROM docs a JOIN docs b ON 'k' || (a.doc->>'n') = b._key || ''`;
    const { rows } = await view.db.sql(`${text} WHERE (a.doc->>'g')::int >= $1`, [g]);
    const docs = docsOf(view).filter((d) => d.g >= g && view.docs.has(`k${d.n}`));
    expect(sorted(rows.map(Object.values))).toEqual(sorted(docs.map((d) => [d._key, `k${d.n}`])));
  },
  async text(view, random) {
    const words = times(random.pick([1, 2]), () => wordOf(random));
    const docs = docsOf(view).filter((d) => words.every((w) => d.text.split(' ').includes(w)));
    const query = `FOR d IN docs FILTER FULLTEXT(d.text, "${words.join(' ')}") RETURN d._key`;
    const keys = docs.map((d) => d._key);
    await expectRows(view, query, keys);
  },
  async vector(view, random) {
    const { v } = view.docs.get(keyOf(random)) ?? docOf(random);
    const [g, isExhaustive] = [random.pick([0, 6]), random.chance(0.5)];
    const distanceOf = (d: Doc) => d.v.reduce((sum, x, i) => sum + (x - v[i]!) ** 2, 0);
    const near = `APPROX_NEAR_L2(d.v, [${v.join()}]${isExhaustive ? ', { recall: 1 }' : ''})`;
    const query = `FOR d IN docs ${g > 0 ? `FILTER d.g >= ${g}` : ''} SORT ${near} LIMIT 5 RETURN d._key`;
    const hits = (await view.db.query<string>(query).all()).map((key) => view.docs.get(key)!);
    const all = docsOf(view).flatMap((d) => (d.g >= g ? [distanceOf(d)] : []));
    const best = all.sort((a, b) => a - b).slice(0, 5);
    // An approximate search may miss a neighbour, but must return as many existing entities.
    expect(new Set(hits.filter(Boolean)).size, query).toBe(best.length);
    if (isExhaustive) expect(hits.map(distanceOf), query).toEqual(best);
  },
  async neighbours(view, random) {
    const [near, far] = random.shuffle<'_from' | '_to'>(['_from', '_to']);
    const find = (id: string) => view.docs.get(id.slice('docs/'.length));
    const starts = [...new Set(times(20, () => idOf(random)))];
    const edges = [...view.edges.values()].filter((e) => starts.includes(e[near!]));
    const rows = edges.flatMap((e) => (find(e[near!]) ? [[e._key, find(e[far!])?.n]] : []));
    const traversal = `FOR v, e IN 1 ${near === '_from' ? 'OUTBOUND' : 'INBOUND'} s edges`;
    await expectRows(
      view,
      `FOR s IN ${JSON.stringify(starts)} ${traversal} RETURN [e._key, v.n]`,
      rows,
    );
  },
  async series(view, random) {
    const [host, from] = [random.below(3), timeOf(random)];
    const points = [...view.points.values()].filter((p) => p.tags.host === host && p.time >= from);
    const source = `FOR p IN points FILTER p.host == ${host} AND p.time >= ${from}`;
    const [instants, rows] = [points.map((p) => p.time), points.map((p) => [p.time, p.value])];
    await expectEnd(view, random, source, 'p.time', instants);
    if (random.chance(0.5)) await expectRows(view, `${source} RETURN [p.time, p.value]`, rows);
  },
} satisfies Record<string, (view: View, random: Prng) => Promise<void>>;

const writes = {
  async put({ db, docs, random }: Omit<View, 'edges' | 'points'> & { random: Prng }) {
    const doc = docOf(random);
    await db.collection('docs').put(doc._key, doc);
    docs.set(doc._key, doc);
  },
  /** Reads its own writes, and then commits or rolls back. */
  async transaction(world) {
    const [{ random }, rollback] = [world, new Error('rollback')];
    const committed = world.db.transaction(async (db) => {
      const [view, keys] = [viewOf(db, world), times(10, () => keyOf(random))];
      for (let i = 0; i < 10; i++) await writes.put({ ...view, random });
      for (const key of keys) if (view.docs.delete(key)) await db.collection('docs').delete(key);
      await random.pick(Object.values(reads))(view, random);
      if (random.chance(0.2)) throw rollback;
      return view;
    });
    const view = await committed.catch((error) => (error === rollback ? world : committed));
    Object.assign(world, { docs: view.docs });
  },
  async import({ session, docs, random }) {
    const added = times(random.pick([20, keyCount / 2, keyCount]), () => docOf(random));
    const onDuplicate = random.pick(['replace', 'ignore'] as const);
    const importer = await beginImport(session, 'docs', { onDuplicate, errorsMax: 1 });
    const lines = Buffer.from(added.map((doc) => `${JSON.stringify(doc)}\n`).join(''));
    new NdjsonReader({ lineBytesMax: 2 ** 20 }).pushTo(importer, lines);
    expect(await importer.finish()).toMatchObject({ failed: 0 });
    for (const d of added) if (onDuplicate === 'replace' || !docs.has(d._key)) docs.set(d._key, d);
  },
  async update({ db, docs, random }) {
    const { g, text } = docOf(random);
    const query = `FOR d IN docs FILTER d.g == @g UPDATE d WITH { n: d.n + 1, text: @text, v: REVERSE(d.v) } IN docs`;
    await db.query(query, { g, text }).all();
    for (const d of docs.values())
      if (d.g === g) docs.set(d._key, { ...d, n: d.n + 1, text, v: [...d.v].reverse() });
  },
  async remove({ db, docs, random }) {
    const low = random.below(keyCount);
    const high = low + random.below(keyCount / 4);
    const aql = `FOR d IN docs FILTER d.n >= ${low} AND d.n <= ${high} REMOVE d IN docs`;
    const sql = `DELETE FROM docs WHERE (doc->>'n')::int BETWEEN ${low} AND ${high}`;
    await (random.chance(0.5) ? db.query(aql).all() : db.sql(sql));
    for (const d of docs.values()) if (d.n >= low && d.n <= high) docs.delete(d._key);
  },
  async edges({ db, edges, random }) {
    const edgeOf = () => ({ _key: keyOf(random), _from: idOf(random), _to: idOf(random) });
    const removed = times(20, () => keyOf(random)).filter((key) => edges.delete(key));
    await db.query('FOR k IN @removed REMOVE k IN edges', { removed }).all();
    const added = times(keyCount / 4, edgeOf);
    const query = 'FOR e IN @added INSERT e INTO edges OPTIONS { overwriteMode: "replace" }';
    await db.query(query, { added }).all();
    for (const edge of added) edges.set(edge._key, edge);
  },
  async points({ db, points, random }) {
    const [tags, value] = [() => ({ host: random.below(3) }), () => random.below(1000)];
    const added = times(limitOf(random), () => ({
      tags: tags(),
      time: timeOf(random),
      value: value(),
    }));
    await db.tsPut({ collection: 'points', points: added });
    for (const point of added) points.set(`${point.tags.host} ${point.time}`, point);
  },
} satisfies Record<string, (world: World) => Promise<void>>;

const events = {
  begin: (world) =>
    new Promise<void>((begun, failed) => {
      const hold = async (db: DatabaseTransaction): Promise<void> => {
        // A point read would pin only its own shard.
        await db.query('FOR d IN docs LIMIT 1 RETURN 1').all();
        await new Promise<void>((finish) => {
          const end = () => (finish(), ended.catch(allowConflict(held)));
          const held: Held = { view: viewOf(db, world), end };
          world.held.push(held);
          begun();
        });
      };
      const ended: Promise<void> = world.db.transaction(hold, { readOnly: true, attemptsMax: 1 });
      ended.catch(failed);
    }),
  /** Reads one row. Later, the cursor is either abandoned or read to its end. */
  async cursor({ db, docs, held, random }) {
    const query = `FOR d IN docs ${random.pick(['', 'SORT d.n', 'SORT d.n DESC', 'SORT d.text'])} RETURN d`;
    const cursor = db.query<Doc>(query, {}, { batchSize: 7 })[Symbol.asyncIterator]();
    const [rows, expected] = [[] as unknown[], sorted([...docs.values()].map(rowOf))];
    let next = await cursor.next();
    const finish = async (): Promise<void> => {
      for (; next.done !== true; next = await cursor.next()) rows.push(rowOf(next.value));
      expect(sorted(rows), query).toEqual(expected);
    };
    held.push({ end: random.chance(0.5) ? finish : () => cursor.return!() });
  },
  async truncate(world) {
    const name = world.random.pick(['docs', 'edges', 'points'] as const);
    await world.db.collection(name).truncate();
    world[name].clear();
    await reads.scan(world);
    await writes.import(world);
  },
  async index(world) {
    const [spec, docs] = [world.random.pick(indexes), world.db.collection('docs')];
    for (const each of world.held) each.hasLostIndex ||= spec.type !== 'persistent';
    if (docs.info().indexes.some(({ name }) => name === spec.name)) await docs.dropIndex(spec.name);
    if (world.random.chance(0.8)) await Promise.all([docs.createIndex(spec), writes.put(world)]);
  },
  async export(world) {
    let text = '';
    for await (const lines of backUp(world.session, undefined))
      text += Buffer.from(lines).toString();
    const docs = text.match(/^.*"pad":.*$/gm)?.map((line) => JSON.parse(line) as Doc) ?? [];
    expect(sorted(docs.map(rowOf))).toEqual(sorted(docsOf(world).map(rowOf)));
  },
  /** The writes and searches arrive while the search indexes are being recovered. */
  async reopen(world) {
    const { random, held, db } = world;
    while (held.length > 0) await held.shift()!.end();
    if (random.chance(0.5)) await db.checkpoint();
    await db.close();
    Object.assign(world, await world.connect());
    for (let i = random.below(6); i > 0; i--) await writes.put(world);
    const first = random.shuffle([reads.text, reads.vector, reads.peek, reads.scan]);
    for (const read of first) await read(world, random);
  },
} satisfies Record<string, (world: World) => Promise<void>>;

/** Runs a write or an event while an older snapshot is being read, and then reads the new state. */
async function step(world: World, trace: string[]): Promise<void> {
  const { random, held } = world;
  const pick = <T>(table: Record<string, T>): T => {
    trace.push(random.pick(Object.keys(table)));
    return table[trace.at(-1)!]!;
  };
  const change = pick<(world: World) => Promise<void>>(random.chance(0.6) ? writes : events);
  const old = change === events.reopen ? undefined : held.find(({ view }) => view);
  await Promise.all([
    old && pick(reads)(old.view!, random.fork()).catch(allowConflict(old)),
    change(world),
  ]);
  await Promise.all(times(random.below(4), () => pick(reads)(world, random.fork())));
  if (held.length > 3 || random.chance(0.1)) await held.shift()?.end();
}

async function openWorld(random: Prng, shards: number, log: Log): Promise<World> {
  const folder = mkdtempSync(join(tmpdir(), 'themis-model-'));
  const connect: World['connect'] = async () => {
    const [readCacheBytes, columnCacheBytes] = times(2, () => 2 ** random.pick([17, 20, 24, 24]));
    const sizes: OpenDataOptions = {
      memoryPlan: {
        readCacheBytes: readCacheBytes!,
        columnCacheBytes: columnCacheBytes!,
        memtableBytes: 2 ** 20,
      },
      segmentLimits: { memoryEntities: 48 * scale, builtEntities: 96 * scale },
      queryLimits: { spillThresholdBytes: 20_000 * scale },
    };
    const open = embedded(await openData(folder, { ...sizes, shards, log }));
    const session = new Session(open, embeddedCaller('default', unrestricted));
    return { db: makeDatabase(open, 'default', embeddedSql(new SqlEngine(open))), session };
  };
  const model = { docs: new Map(), edges: new Map(), points: new Map() };
  const world: World = { ...model, ...(await connect()), random, connect, held: [] };
  onTestFinished(async () => {
    await Promise.allSettled(world.held.map((each) => each.end()));
    await world.db.close();
    rmSync(folder, { recursive: true });
  });
  const docs = await world.db.createCollection({ name: 'docs' });
  await world.db.createCollection({ name: 'edges', type: 'edge' });
  await world.db.createCollection({ name: 'points', model: 'timeseries' });
  for (const spec of indexes) await docs.createIndex(spec);
  for (const write of [writes.import, writes.edges, writes.points]) await write(world);
  return world;
}

test.each(Array.from({ length: seeds }, (_, n) => [n + 1, n % 2 === 0 ? 1 : 3]))(
  'a database on RocksDB behaves like the model with seed %i and %i shards',
  async (seed, shards) => {
    const [warnings, trace]: [unknown[], string[]] = [[], []];
    const write: Log['write'] = (level, message, fields) => {
      if (level === 'warn' || level === 'error') warnings.push({ message, ...fields });
    };
    const world = await openWorld(new Prng(seed), shards, { write });
    for (let n = 0; n < stepCount; n++) {
      trace.push(`(${n})`);
      await step(world, trace).catch((cause: unknown) => {
        throw new Error(`the last steps were ${trace.slice(-30).join(' ')}`, { cause });
      });
      // A damaged index is rebuilt, so only the log reveals the damage.
      expect(warnings).toEqual([]);
    }
  },
);
