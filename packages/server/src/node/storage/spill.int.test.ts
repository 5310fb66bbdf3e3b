import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { longTest } from '@themisdb/testing/effort';
import { startTestServer } from '../../testing/test-server.ts';

test(
  'a server spills to private files, and removes them at startup and at shutdown',
  longTest,
  async () => {
    const data = mkdtempSync(join(tmpdir(), 'themis-spill-'));
    onTestFinished(() => rmSync(data, { recursive: true }));
    const folder = join(data, 'spill');
    mkdirSync(folder);
    writeFileSync(join(folder, '1'), 'left by a crash');
    const server = await startTestServer({ engine: 'rocksdb', data });
    try {
      expect(existsSync(folder)).toBe(false);
      const query = 'FOR i IN 1..20000 SORT -i RETURN i';
      const { json } = await server.aql(query, {}, { memoryLimit: 2_000_000, batchSize: 2 });
      expect(json).toMatchObject({ results: [20_000, 19_999], has_more: true });
      const modes = readdirSync(folder).map((name) => statSync(join(folder, name)).mode & 0o777);
      expect(modes).toEqual([0o600]);
      const { text } = await server.send('GET', '/metrics');
      expect(text).toContain(`\nthemis_query_spilled_bytes_total ${json.stats.spilledBytes}\n`);
      expect(text).toContain(`\nthemis_query_spill_bytes ${json.stats.spilledBytes}\n`);
    } finally {
      await server.stop();
    }
    expect(readdirSync(folder)).toEqual([]);
  },
);
