import { existsSync, mkdtempSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { themisError } from '@themisdb/protocol';
import type { RaftTransport } from '@themisdb/replication';
import { openData } from './open.ts';

// These tests use RocksDB in a real folder.

test.each([
  ['STORE_FAILED', 'enough'],
  ['DISK_FULL', 'no room to rebuild'],
] as const)(
  'a damaged node asks the nodes of its configuration, and keeps its old files after %s',
  async (code, message) => {
    const folder = mkdtempSync(join(tmpdir(), 'themis-open-'));
    const mark = join(folder, 'state.damaged');
    const asked: number[] = [];
    const transport = {
      listen: () => undefined,
      send: () => undefined,
      // eslint-disable-next-line require-yield, typescript/require-await
      async *fetchSnapshot(from: number): AsyncGenerator<Uint8Array> {
        asked.push(from);
        throw themisError(code, { message: 'enough' });
      },
    } as unknown as RaftTransport;
    const member = { nodeId: 3, members: [], peers: [2] };
    // The log must record that the node was once a member.
    await (await openData(folder, { member: { ...member, members: [3] } })).close();
    writeFileSync(mark, '');
    await expect(openData(folder, { member, replication: { transport } })).rejects.toMatchObject({
      code,
      message: expect.stringContaining(message),
    });
    expect(asked).toEqual([2]);
    expect(existsSync(join(folder, 'state.rebuilding'))).toBe(true);
    // No replacement has arrived.
    expect(existsSync(join(folder, 'state.old-1/CURRENT'))).toBe(true);
    rmSync(folder, { recursive: true });
  },
);

test.each([
  ['log', 'LOG_CORRUPT'],
  ['state/CURRENT', 'DATA_CORRUPT'],
])('a single server refuses to start without %s', async (path, code) => {
  const folder = mkdtempSync(join(tmpdir(), 'themis-open-'));
  await (await openData(folder, {})).close();
  rmSync(join(folder, path), { recursive: true });
  for (let attempt = 0; attempt < 2; attempt++)
    await expect(openData(folder, {})).rejects.toMatchObject({ code });
  rmSync(folder, { recursive: true });
});

test('no other user can read the data, even in a folder that is not private', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'themis-open-'));
  const data = join(folder, 'data');
  await (await openData(data, {})).close();
  const shared = ['', ...readdirSync(data)].filter(
    (name) => statSync(join(data, name)).mode & 0o077,
  );
  rmSync(folder, { recursive: true });
  expect(shared).toEqual([]);
});
