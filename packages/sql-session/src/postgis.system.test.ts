import { needs } from '@themisdb/testing/needs';
import { afterAll, expect, test } from 'vitest';
import { startReference } from './testing/postgres-reference.ts';

const postgis = await startReference({ hasPostgis: true });
afterAll(() => postgis?.end());

const json = `'{"type":"Point","coordinates":[1,2]}'`;
const points = [
  "'POINT(1 2)'",
  "'SRID=4326;POINT(1 2)'",
  "'0101000000000000000000F03F0000000000000040'",
  'ST_MakePoint(1, 2)',
  'ST_Point(1, 2)',
  'ST_Point(1, 2, 4326)',
  'ST_Point(1, 2)::geography::geometry',
  'ST_SetSRID(ST_Point(1, 2), 4326)',
  'ST_SetSRID(ST_Point(1, 2, 4326), 0)',
  "ST_GeomFromText('POINT(1 2)')",
  "ST_GeomFromText('POINT(1 2)', 4326)",
  "ST_GeogFromText('POINT(1 2)')::geometry",
  'ST_GeomFromWKB(ST_AsBinary(ST_Point(1, 2, 4326)))',
  'ST_GeomFromEWKB(ST_AsEWKB(ST_Point(1, 2, 4326)))',
  `ST_GeomFromGeoJSON(${json})`,
  json,
];
const columnTypes = [
  'geometry',
  'geometry(Point)',
  'geometry(Geometry)',
  'geometry(Point, 4326)',
  'geometry(Geometry, 4326)',
  'geography',
  'geography(Point)',
];

test(
  'a shape has the SRID that PostGIS gives it',
  needs('PostGIS', postgis !== undefined),
  async () => {
    const statements = [
      'CREATE EXTENSION postgis',
      ...columnTypes.flatMap((type) => [
        `CREATE TABLE t (id int, g ${type})`,
        'CREATE INDEX ON t USING gist (g)',
        "SELECT format_type(atttypid, atttypmod) FROM pg_attribute WHERE attrelid = 't'::regclass AND attname = 'g'",
        ...points.map(
          (point, id) =>
            `INSERT INTO t VALUES (${id}, ${point === json ? `${json}::geometry` : point}) RETURNING g::text`,
        ),
        'SELECT id, ST_SRID(g), ST_AsEWKT(g) FROM t',
        'SELECT id, g::geography::text, ST_AsEWKB(g::geometry) FROM t',
        'SELECT id, ST_SRID((jsonb_populate_record(NULL::t, to_jsonb(t))).g) FROM t',
        'SELECT count(DISTINCT g), count(DISTINCT g::geography) FROM t',
        'SELECT id FROM t WHERE ST_DWithin(g, ST_Point(1, 2)::geography, 1)',
        'SELECT id, ST_SRID(ST_MakeLine(p, p)), ST_SRID(ST_Collect(p, p)) FROM (SELECT id, g::geometry p FROM t) s',
        'ALTER TABLE t ALTER g TYPE geometry(Point, 4326) USING g::geometry',
        'SELECT DISTINCT ST_SRID(g) FROM t',
        'DROP TABLE t',
      ]),
      'SELECT ST_SRID(ST_MakeEnvelope(0, 0, 1, 1)), ST_SRID(ST_MakeEnvelope(0, 0, 1, 1, 4326))',
      "SELECT ST_AsEWKT('POINT(1 2)'), ST_AsEWKT(ST_MakePolygon('LINESTRING(0 0, 1 0, 1 1, 0 0)'))",
      'SELECT to_json(p)::jsonb, to_jsonb(p), p::jsonb, ST_AsGeoJSON(p) FROM ST_Point(1, 2, 4326) p',
      "SELECT ST_AsEWKB('POINT(1 2)')",
      'CREATE EXTENSION hstore',
      "CREATE TABLE lists AS SELECT 1 AS id, '{POINT(1 2):SRID=4326;POINT(3 4)}'::geometry[] g, ARRAY['a=>1'::hstore] h",
      'ALTER TABLE lists ADD PRIMARY KEY (id)',
      'SELECT g::text, g::geography[]::text, h::text FROM lists',
      "SELECT typname, typdelim FROM pg_type WHERE typname IN ('geometry', '_geography')",
    ];
    expect((await postgis!.differences(statements, [{ shards: 1 }])).join('\n')).toBe('');
  },
);

const spellings = [
  'point ( -1.5e1\t.5 )',
  'POINT(1. 2.50)',
  'SRID=4326 ;\nPOINT\t(1 2)',
  'LINESTRING(0 0,1 1 ,\n2 0)',
  'POLYGON ((0 0, 4 0, 4 4, 0 0), (2 1, 3 1, 3 2, 2 1))',
  'MULTIPOINT(1 2, 3 4)',
  'SRID=4326;MULTIPOINT((1 2), (3 4))',
  'MULTILINESTRING((0 0, 1 1), (2 2, 3 3, 4 2))',
  'SRID=4326;MULTIPOLYGON(((0 0, 1 0, 1 1, 0 0)), ((5 5, 6 5, 6 6, 5 5)))',
  '{"type": "LineString", "coordinates": [[1.10, 2e0], [0.1234567890123456789012, -4]]}',
];

test(
  'each kind of shape is read and written as in PostGIS',
  needs('PostGIS', postgis !== undefined),
  async () => {
    const statements = [
      'CREATE EXTENSION IF NOT EXISTS postgis',
      ...spellings.map(
        (text) => `SELECT g::text, ST_AsBinary(g) FROM CAST('${text}' AS geometry) g`,
      ),
    ];
    expect((await postgis!.differences(statements, [{ shards: 1 }])).join('\n')).toBe('');
  },
);
