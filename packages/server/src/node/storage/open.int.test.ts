import { existsSync, mkdtempSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { themisError } from '@themisdb/protocol';
import { NodeReplicas, type RaftTransport } from '@themisdb/replication';
import { longTest } from '@themisdb/testing/effort';
import { envOf, openData } from './open.ts';

// These tests use RocksDB in a real folder.

test.each([
  ['STORE_FAILED', 'enough'],
  ['DISK_FULL', 'no room to rebuild'],
] as const)(
  'a damaged node asks the nodes of its configuration, and keeps its old files after %s',
  longTest,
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

test.each([
  ['rename', 'shards.new'],
  ['list', 'sort'],
] as const)(
  'a start that fails to %s %s leaves no replica running, and can be repeated',
  longTest,
  async (method, path) => {
    const folder = mkdtempSync(join(tmpdir(), 'themis-open-'));
    await (await openData(folder, { shards: 2 })).close();
    const env = envOf(folder, {});
    const original = env.disk[method].bind(env.disk) as (...paths: string[]) => Promise<never>;
    vi.spyOn(env.disk, method).mockImplementation((...paths: string[]) =>
      paths[0] === path
        ? Promise.reject(themisError('DISK_FULL', { message: 'planted' }))
        : original(...paths),
    );
    const opens = vi.spyOn(NodeReplicas.prototype, 'open');
    onTestFinished(() => opens.mockRestore());
    await expect(openData(folder, { shards: 2, env })).rejects.toThrow('planted');
    expect((opens.mock.contexts[0] as NodeReplicas).replicas.size).toBe(0);
    await (await openData(folder, { shards: 2 })).close();
    rmSync(folder, { recursive: true });
  },
);
