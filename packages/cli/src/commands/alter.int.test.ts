import { PassThrough, Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { expect, test } from 'vitest';
import { silentLog } from '@themisdb/base';
import { ThemisClient } from '@themisdb/client';
import { makeConfig, startServer } from '@themisdb/server';
import { main } from '../bin/main.ts';

async function run(url: string, ...args: readonly string[]): Promise<string> {
  const output = new PassThrough();
  await main(args, {
    stdin: Readable.from([]),
    stdout: output,
    stderr: output,
    isInTerminal: false,
    isOutTerminal: false,
    isErrTerminal: false,
    width: 100,
    hasColor: false,
    variables: { THEMIS_URL: url },
  });
  return text(output.end());
}

test('a table is altered, and its namespace dropped, from the command line', async () => {
  const server = await startServer(makeConfig({ port: 0, engine: 'memory', 'cluster.shards': 2 }), {
    log: silentLog,
  });
  const client = new ThemisClient({ url: server.url, namespace: 'acme' });
  try {
    await client.createCollection({
      name: 'people',
      model: 'relational',
      columns: [{ name: 'n', type: 'string' }],
    });
    await client.collection('people').put('ada', { n: '36' });
    const alter = (change: object): Promise<string> =>
      run(server.url, 'alter', '-n', 'acme', 'people', JSON.stringify(change));
    expect(await alter({ alterColumns: [{ name: 'n', type: 'date' }] })).toContain('the key "ada"');
    expect(await alter({ name: 'folk', alterColumns: [{ name: 'n', type: 'int' }] })).toBe(
      'altered folk (n int)\n',
    );
    expect(await client.collection('folk').get('ada')).toMatchObject({ n: 36 });
    expect(await run(server.url, 'drop-namespace', '_system', '--yes')).toMatch(
      /PERMISSION_DENIED|INVALID_NAME/,
    );
    expect(await run(server.url, 'drop-namespace', 'acme')).toContain('--yes');
    expect(await run(server.url, 'drop-namespace', 'acme', '--yes')).toContain('dropped');
    expect(await client.namespaces()).toEqual([]);
    expect(await run(server.url, 'colocate', 'acme')).toBe('the namespace acme is co-located\n');
    expect(await client.request('GET', '/namespaces')).toEqual({
      namespaces: ['acme'],
      colocated: ['acme'],
    });
  } finally {
    await client.close();
    await server.stop();
  }
});
