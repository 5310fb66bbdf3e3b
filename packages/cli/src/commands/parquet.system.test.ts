import { execFile } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { Prng } from '@themisdb/base';
import { ThemisClient } from '@themisdb/client';
import { byEffort } from '@themisdb/testing/effort';
import { needs } from '@themisdb/testing/needs';
import { importFile } from '../input/import-file.ts';
import { startTestCli, type TestCli } from '../testing/cli.ts';

const environment = '/opt/themisdb-arrow';
let cli: TestCli;
let client: ThemisClient;

async function python(code: string): Promise<string> {
  const imports =
    'import duckdb, polars, pyarrow as pa, pyarrow.parquet as pq\nfrom decimal import Decimal\n';
  return (
    await promisify(execFile)(`${environment}/bin/python`, ['-c', imports + code], {
      cwd: cli.folder,
    })
  ).stdout.trim();
}

const pathOf = (file: string) => join(cli.folder, file);
const load = (file: string, name: string) =>
  cli.run(['import', pathOf(file), '-c', name, '--create', '--documents']);
const save = (file: string, ...args: string[]) => cli.run(['export', ...args, '-o', pathOf(file)]);
const documents = (name: string) =>
  client.query(`FOR d IN ${name} SORT d.id RETURN UNSET(d, "_key", "_id", "_rev", "_urn")`).all();

/** For each column: a value and its type in pyarrow, and the attribute that it becomes. */
const columns: Record<string, [string, unknown]> = {
  small: ['-128, pa.int8()', -128],
  large: ['2**64 - 1, pa.uint64()', 2n ** 64n - 1n],
  real: ['1.5, pa.float32()', 1.5],
  double: ['2.0**60, pa.float64()', 2n ** 60n],
  flag: ['True, pa.bool_()', true],
  price: ['Decimal("-19.90"), pa.decimal128(10, 2)', -19.9],
  wide: ['Decimal("12345678901234567890.10"), pa.decimal128(38, 2)', '12345678901234567890.10'],
  text: ['"more than twelve bytes 🙂", pa.large_string()', 'more than twelve bytes 🙂'],
  label: ['"a", pa.dictionary(pa.int8(), pa.string())', 'a'],
  bytes: ['bytes([0, 255]), pa.binary()', '00ff'],
  day: ['-1, pa.date32()', '1969-12-31'],
  time: ['1, pa.time64("ns")', '00:00:00.000000001'],
  local: ['1, pa.timestamp("ms")', '1970-01-01T00:00:00.001000'],
  instant: [
    '1700000000123456789, pa.timestamp("ns", "Europe/Berlin")',
    '2023-11-14T22:13:20.123456789Z',
  ],
  duration: ['-1500, pa.duration("ms")', 'PT-1.5S'],
  lists: ['[[1, None], []], pa.list_(pa.list_(pa.int32()))', [[1, null], []]],
  nested: ['{"a": ["x"]}, pa.struct([("a", pa.list_(pa.string()))])', { a: ['x'] }],
  nothing: ['None, pa.null()', null],
};
const codecs = ['none', 'snappy', 'gzip', 'brotli', 'lz4', 'zstd'];

const files = `
def column(value, type): return pa.array([value, None], type)
t = pa.table({"id": [1, 2], ${Object.entries(columns)
  .map(([name, [code]]) => `"${name}": column(${code})`)
  .join(', ')}})
for codec in ${JSON.stringify(codecs)}: pq.write_table(t, codec + ".parquet", compression=codec, row_group_size=1)
with pa.ipc.new_file("file.arrow", t.schema) as w: w.write_table(t, 1)
with pa.ipc.new_stream("stream.arrows", t.schema) as w: w.write_table(t, 1)
with pa.ipc.new_file("compressed.arrow", t.schema, options=pa.ipc.IpcWriteOptions(compression="zstd")) as w: w.write_table(t)
import pyarrow.feather
pyarrow.feather.write_feather(pa.table({"id": range(300), "text": [str(i) * 500 for i in range(300)]}), "default.feather")
pq.write_to_dataset(pa.table({"id": [1, 2], "year": [2026, None], "city": ["a/ü", "b"]}), "folder", ["year", "city"])
open("folder/_SUCCESS", "w").close()
pq.write_table(t.select(["instant"]), "impala.parquet", use_deprecated_int96_timestamps=True, store_schema=False)
polars.from_arrow(t).write_ipc("polars.arrow")
polars.from_arrow(t).write_parquet("polars.parquet")
pq.write_table(t.select(["instant"]), "nanos.parquet")
pq.write_table(pa.table({"at": pa.array([253402214400000000], pa.timestamp("us"))}), "spark.parquet", use_deprecated_int96_timestamps=True, store_schema=False)
duckdb.sql("""copy (select i id, (i / 8)::decimal(18, 3) price, date '2020-01-01' + i::int shipped, uuid() token,
  timestamp '2020-01-01' + to_microseconds(i) created, [i, null] items, 'n' || i note from range(5000) t(i)) to 'duck.parquet' (row_group_size 2048)""")
duckdb.sql("""copy (select map {'a': 1} m, '{"a": [1]}'::json j, 'a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11'::uuid u, 'infinity'::date d) to 'logical.parquet'""")
duckdb.sql("copy (select interval 1 month span) to 'interval.parquet'")
duckdb.sql("copy (select {'a': 1}::variant payload) to 'variant.parquet'")
none = t.select(["id", "price", "nested"]).slice(0, 0)
pq.write_table(none, "rowless.parquet")
pa.ipc.new_file("rowless.arrow", none.schema).close()
pq.write_table(pa.table({"day": ["04/03/2024", "23/11/2024"]}), "days.parquet")
`;

describe(
  'Parquet and Arrow files',
  needs('pyarrow, DuckDB and Polars', existsSync(`${environment}/installed`)),
  () => {
    beforeAll(async () => {
      cli = await startTestCli();
      client = new ThemisClient({ url: cli.url });
      await python(files);
    });
    afterAll(async () => {
      await client.close();
      await cli.stop();
    });

    test.each([
      ...codecs.map((codec) => `${codec}.parquet`),
      'file.arrow',
      'stream.arrows',
      'polars.arrow',
      'polars.parquet',
    ])('%s keeps every value', async (file) => {
      const name = file.replace('.', '_');
      expect(await load(file, name)).toEqual({
        code: 0,
        out: '2 records: 2 created\n',
        err: expect.any(String),
      });
      const entries = Object.entries(columns);
      expect(await documents(name)).toEqual([
        { id: 1, ...Object.fromEntries(entries.map(([column, [, value]]) => [column, value])) },
        { id: 2, ...Object.fromEntries(entries.map(([column]) => [column, null])) },
      ]);
    });

    test('GeoParquet loads as shapes, and strings in the notation of SQL as their values', async () => {
      await python(`import json, struct
point = [struct.pack("<BIdd", 1, 1, 7, 50)]
columns = {"flat": {"encoding": "WKB"}, "round": {"encoding": "WKB", "edges": "spherical"}, "metres": {"encoding": "WKB", "crs": {"id": {"code": 3857}}}}
table = pa.table({"flat": point, "round": point, "metres": point, "seen": ["2021-01-01 00:00:00"]})
pq.write_table(table.replace_schema_metadata({"geo": json.dumps({"columns": columns})}), "places.parquet")`);
      const file = pathOf('places.parquet');
      expect((await cli.run(['import', file, '--create'])).out).toMatch(
        /flat geometry,\s+round geography,\s+metres bytea,[^]*1 created/,
      );
      await client.sql(
        'CREATE TABLE sights (flat geography, round geography, metres bytea, seen timestamp)',
      );
      await cli.run(['import', file, '-c', 'sights']);
      expect((await client.sql('SELECT flat, seen FROM sights')).rows).toEqual([
        { flat: { type: 'Point', coordinates: [7, 50] }, seen: '2021-01-01T00:00:00.000000Z' },
      ]);
    });

    test('--create makes a table with the types of the file', async () => {
      await python(
        'pq.write_table(pq.read_table("zstd.parquet").drop(["time", "instant"]), "typed.parquet")',
      );
      const typesOf = async (file: string, ...flags: string[]): Promise<string> => {
        const { code, out, err } = await cli.run(['import', pathOf(file), '--create', ...flags]);
        expect(code, err).toBe(0);
        return out
          .slice(out.indexOf('(') + 1, out.lastIndexOf(')'))
          .trim()
          .replaceAll(/\s+/g, ' ');
      };
      expect(await typesOf('typed.parquet')).toBe(
        'id bigint, small smallint, large numeric(20, 0), "real" real, double double precision, flag boolean, price numeric(10, 2), wide numeric(38, 2), text text, label text, bytes bytea, day date, local timestamp, duration interval, lists jsonb, nested jsonb, nothing text',
      );
      expect(await typesOf('duck.parquet', '-c', 'ducks', '--key', 'id')).toBe(
        'id bigint, price numeric(18, 3), shipped date, token uuid, created timestamp, items bigint[], note text, PRIMARY KEY (id)',
      );
      expect(await typesOf('folder', '-c', 'parts')).toBe('year bigint, city text, id bigint');
    });

    test.each(['parquet', 'arrow'])('a %s file without rows makes its table', async (ending) => {
      const flags = ['-c', `rowless_${ending}`, '--create'];
      const { out, err } = await cli.run(['import', pathOf(`rowless.${ending}`), ...flags]);
      expect(out, err).toMatch(/id bigint,\s+price numeric\(10, 2\),\s+nested jsonb[^]*0 records/);
    });

    test('the order of dates in a column of text is decided once', async () => {
      await client.sql('CREATE TABLE days (day date)');
      await cli.run(['import', pathOf('days.parquet')]);
      expect((await client.sql('SELECT day::text FROM days ORDER BY 1')).rows).toEqual([
        { day: '2024-03-04' },
        { day: '2024-11-23' },
      ]);
    });

    test('--create finds types that hold the values of all files of a folder', async () => {
      await python(`import os
os.mkdir("grown")
pq.write_table(pa.table({"x": pa.array([0.5], pa.float32()), "d": [Decimal("1.5")]}), "grown/1.parquet")
pq.write_table(pa.table({"x": [0.1234567890123], "d": [Decimal("1.2345")], "new": [1]}), "grown/2.parquet")`);
      const { code, err } = await cli.run(['import', pathOf('grown'), '--create']);
      expect(code, err).toBe(0);
      expect((await client.sql('SELECT x, d::text, new FROM grown ORDER BY x')).rows).toEqual([
        { x: 0.1234567890123, d: '1.2345', new: 1 },
        { x: 0.5, d: '1.5', new: null },
      ]);
    });

    test("DuckDB's logical types", async () => {
      await load('logical.parquet', 'logical');
      expect(await documents('logical')).toEqual([
        { m: { a: 1 }, j: { a: [1] }, u: 'a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11', d: 'infinity' },
      ]);
    });

    test('a decimal that loses its zeros in a jsonb column gives a warning', async () => {
      await python('pq.write_table(pa.table({"price": [Decimal("19.90")]}), "zeros.parquet")');
      await client.sql('CREATE TABLE zeros (price jsonb)');
      expect(await cli.run(['import', pathOf('zeros.parquet'), '-c', 'zeros'])).toMatchObject({
        code: 0,
        err: expect.stringContaining('trailing zeros'),
      });
    });

    test("a table returns DuckDB's file unchanged", async () => {
      await client.sql('create schema shop');
      await client.sql(
        'create table shop.duck (id int8 primary key, price numeric(18, 3), shipped date, token uuid, created timestamp, items int8[], note text)',
      );
      expect((await load('duck.parquet', 'shop-duck')).out).toContain('5,000 created');
      for (const file of ['out.parquet', 'out.arrows'])
        expect((await save(file, 'shop-duck')).err).toContain('5,000 rows in');
      await save('empty.parquet', '--sql', 'select price from shop.duck where false');
      const found = await python(`
print(len(duckdb.sql("from 'duck.parquet' intersect select * replace (token::uuid as token) from 'out.parquet'")))
print(polars.read_parquet("out.parquet").equals(polars.read_ipc_stream("out.arrows")))
pa.ipc.open_stream("out.arrows").read_all().validate(full=True)
print(pq.read_table("empty.parquet").schema.types[0])`);
      expect(found.split('\n')).toEqual(['5000', 'True', 'decimal128(18, 3)']);
    });

    test('shapes are exported and imported with their SRIDs', async () => {
      await client.sql(`create table shapes (a geometry, b geometry, c geography);
        create table shapes_again (like shapes);
        insert into shapes values ('POINT(1 2)', 'SRID=4326;POINT(3 4)', 'POINT(5 6)')`);
      await save('shapes.parquet', 'shapes');
      await load('shapes.parquet', 'shapes_again');
      expect((await client.sql('table shapes_again')).rows).toEqual(
        (await client.sql('table shapes')).rows,
      );
    });

    test('documents get the types that hold all their values', async () => {
      const query =
        'FOR d IN [{ id: 1, x: 1, big: 9007199254740993, mixed: "1" }, { id: 2, x: 0.5, big: 0.5, mixed: { a: [1] } }] RETURN d';
      await save('documents.parquet', '-q', query);
      expect(await python('print(*pq.read_table("documents.parquet").schema.types)')).toBe(
        'int64 double extension<arrow.json> extension<arrow.json>',
      );
      await load('documents.parquet', 'again');
      expect(await documents('again')).toEqual(await client.query(query).all());
    });

    test('a failed export leaves no file', async () => {
      const { err } = await save(
        'failed.parquet',
        '--sql',
        'select 1 / (90000 - n) from generate_series(1, 90000) n',
      );
      expect(err).toContain('division by zero');
      expect(existsSync(pathOf('failed.parquet'))).toBe(false);
    });

    test('an interrupted import resumes within a batch', async () => {
      await client.createCollection({ name: 'resumed' });
      const { totals } = await importFile(pathOf('duck.parquet'), client.collection('resumed'), {
        choices: {
          url: cli.url,
          namespace: 'default',
          collection: 'resumed',
          format: 'parquet',
          nulls: [],
          strings: false,
          chunkBytes: 100_000,
          onDuplicate: 'error',
          errorsMax: 1,
        },
        before: undefined,
        watcher: {
          started() {},
          progressed: (records, fraction) => expect(fraction).toBeCloseTo(records / 5000),
          isStopping: () => true,
        },
      });
      expect(totals.created).toBeLessThan(2000);
      await cli.run(['import', pathOf('duck.parquet'), '--resume']);
      expect(await client.query('FOR d IN resumed SORT d.id RETURN d.id').all()).toEqual(
        Array.from({ length: 5000 }, (_, i) => i),
      );
    });

    test.each([
      [
        'default.feather',
        Array.from({ length: 300 }, (_, id) => ({ id, text: String(id).repeat(500) })),
      ],
      [
        'folder',
        [
          { id: 1, year: 2026, city: 'a/ü' },
          { id: 2, year: null, city: 'b' },
        ],
      ],
      ['spark.parquet', [{ at: '9999-12-31T00:00:00.000000000' }]],
    ])('the ordinary input %s is read', async (file, rows) => {
      const name = file.replace('.', '_');
      expect((await load(file, name)).out).toContain(`${rows.length} created`);
      expect(await documents(name)).toEqual(rows);
    });

    test.each([
      ['nanos.parquet', 'line 1: INVALID_FIELD: column "instant": the value has nanoseconds'],
      ['interval.parquet', 'column span'],
      ['variant.parquet', 'column payload has the Parquet type VARIANT'],
      ['impala.parquet', 'INT96'],
      ['compressed.arrow', 'without compression'],
    ])('%s is refused rather than changed', async (file, message) => {
      await client.sql('create table if not exists times (instant timestamptz)');
      expect(await load(file, 'times')).toMatchObject({
        code: 1,
        err: expect.stringContaining(message),
      });
    });

    test.each(['snappy.parquet', 'file.arrow'])(
      'damage to %s gives a typed error',
      async (file) => {
        const [bytes, prng] = [readFileSync(pathOf(file)), new Prng(1)];
        for (const length of [0, 7, bytes.length - 1]) {
          cli.file(`cut-${file}`, bytes.subarray(0, length));
          expect((await load(`cut-${file}`, 'damaged')).err).toMatch(/BAD_REQUEST.*damaged/);
        }
        for (let i = 0; i < byEffort(5, 15, 300); i++) {
          const at = prng.below(bytes.length - 8);
          cli.file(`${i}-${file}`, Buffer.from(bytes).fill(prng.below(256), at, at + 8));
          const { code, err } = await load(`${i}-${file}`, 'damaged');
          if (code !== 0) expect(err).toMatch(/BAD_REQUEST|INVALID_|LIMIT_EXCEEDED/);
        }
      },
    );
  },
);
