// The worst inputs of vector and geo indexes give the right rows, and leave the event loop to other requests.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { byEffort } from '@themisdb/testing/effort';
import { needs } from '@themisdb/testing/needs';
import { hasThreadTime } from '@themisdb/testing/thread-time';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { startServerProcess, type ServerProcess } from '../testing/server-process.ts';

const rows = byEffort(20_000, 20_000, 1_000_000);
const turnMsMax = 100;
const vector = `'[${Array.from({ length: 128 }, (_, i) => i % 9).join()}]'`;
const corners = Array.from({ length: 721 }, (_, i) => `${(i % 720) / 2 - 180} ${80 + (i % 2)}`);
const aroundPole = `'POLYGON((${corners.join()}))'::geography`;

describe(`with ${rows} equal vectors and points`, needs('Linux', hasThreadTime), () => {
  let folder: string;
  let server: ServerProcess;

  async function sql(query: string): Promise<number[]> {
    const response = await server.send('POST', '/query/sql', { json: { query } });
    if (response.status !== 200) throw new Error(response.text);
    return response.json.rows.flat().map(Number);
  }

  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), 'themis-search-stalls-'));
    const flags = {
      memoryBytes: '4GiB',
      'limits.requestTimeoutMs': '1h',
      'query.runtimeMsMax': '1h',
    };
    server = await startServerProcess(folder, flags, [], 'serve-metered.ts');
    // The first search of a process also compiles the planner, which is not what is measured here.
    await sql('CREATE TABLE few (id int PRIMARY KEY, e vector(128))');
    await sql('CREATE INDEX ON few USING hnsw (e vector_cosine_ops)');
    await sql(`INSERT INTO few SELECT g, ${vector} FROM generate_series(1, 100) g`);
    await sql(`SELECT id FROM few ORDER BY e <=> ${vector} LIMIT 3`);
    await sql('CREATE TABLE items (id int PRIMARY KEY, e vector(128), place geography)');
    await sql(
      `INSERT INTO items SELECT g, ${vector}, 'POINT(10 85)' FROM generate_series(1, ${rows}) g`,
    );
    await sql('CREATE INDEX ON items USING hnsw (e vector_cosine_ops)');
    await sql('CREATE INDEX ON items USING gist (place)');
  });

  afterAll(async () => {
    server.kill('SIGKILL');
    await server.ended;
    rmSync(folder, { recursive: true });
  });

  const nearest = (order: string): string => `SELECT id FROM items ORDER BY ${order} LIMIT 3`;
  const anyThree = new Array<unknown>(3).fill(expect.any(Number));

  test.each([
    ['nearest vectors', nearest(`e <=> ${vector}`), anyThree],
    ['nearest vectors, then by id', nearest(`e <=> ${vector}, id`), [1, 2, 3]],
    ['nearest points', nearest(`place <-> 'POINT(11 84)'`), anyThree],
    ['nearest points, then by id', nearest(`place <-> 'POINT(11 84)', id`), [1, 2, 3]],
    [
      'points in a polygon around a pole',
      `SELECT count(*) FROM items WHERE ST_Covers(${aroundPole}, place)`,
      [rows],
    ],
  ])('a search for %s takes turns', async (name, query, expected) => {
    await sql('SELECT longest_turn_ms()');
    const found = await sql(query);
    const [turnMs] = await sql('SELECT longest_turn_ms()');
    console.info(`${name}: ${Math.round(turnMs!)} ms`);
    expect(found).toEqual(expected);
    expect(turnMs).toBeLessThan(turnMsMax);
  });
});
