// Runs the how-to pages on live queries, GraphQL and gRPC with the programs that they name.
import { execFile } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { fromBinary } from '@bufbuild/protobuf';
import { FileDescriptorSetSchema } from '@bufbuild/protobuf/wkt';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { effort } from '@themisdb/testing/effort';
import { needs } from '@themisdb/testing/needs';
import { DatabaseService } from '../grpc/generated/themis/v1/database_pb.ts';
import { startServerProcess, type ServerProcess } from '../testing/server-process.ts';

const root = join(import.meta.dirname, '../../../..');
const tools = '/opt/themisdb-grpc/bin';
const folder = mkdtempSync(join(tmpdir(), 'themis-apis-'));
const atFullEffort = needs('full effort, because it downloads libraries', effort === 'full');
let server: ServerProcess;

// The million rows of the gRPC page are larger than this heap.
beforeAll(
  async () =>
    void (server = await startServerProcess(join(folder, 'data'), {}, [
      '--max-old-space-size=200',
    ])),
);
afterAll(async () => {
  server.kill('SIGKILL');
  await server.ended;
  rmSync(folder, { recursive: true });
});

function blocks(page: string, language: string): string[] {
  const text = readFileSync(join(root, `docs/how-to/${page}.md`), 'utf8').replaceAll(
    'localhost:8080',
    new URL(server.url).host,
  );
  return [...text.matchAll(new RegExp(`^\`\`\`${language}\n([^]*?)^\`\`\`$`, 'gm'))].map(
    ([, block]) => block!,
  );
}

async function shell(script: string, files: Record<string, string> = {}): Promise<string> {
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text);
  const env = {
    ...process.env,
    PATH: `${tools}:${process.env['PATH']}`,
    no_grpc_proxy: '127.0.0.1,localhost',
  };
  return (await promisify(execFile)('sh', ['-ec', script], { cwd: folder, env })).stdout;
}

test('the program of the page on live queries', async () => {
  const output = await shell(
    `(cd '${root}/examples' && FORCE_COLOR=0 '${process.execPath}' --input-type=module) < live.mjs`,
    { 'live.mjs': blocks('live-queries', 'js')[0]! },
  );
  expect(output).toBe(blocks('live-queries', 'text')[0]);
});

test(
  'GraphQL Code Generator types the operations of the page, and Apollo Client runs them',
  atFullEffort,
  async () => {
    for (const query of blocks('graphql', 'sql')[0]!.trim().split('\n'))
      await server.send('POST', '/query/sql', { json: { query } });
    const schema = `${server.url}/graphql`;
    const [mutation, query] = blocks('graphql', 'graphql');
    const output = await shell(
      `npm install --silent --ignore-scripts graphql@16 @graphql-codegen/cli @graphql-codegen/client-preset @apollo/client rxjs
    npx graphql-codegen --silent && node apollo.mjs`,
      {
        'package.json': '{}',
        'page.graphql': blocks('graphql', 'graphql').join(''),
        'codegen.json': JSON.stringify({
          schema,
          documents: 'page.graphql',
          generates: { 'gql/': { preset: 'client' } },
        }),
        'apollo.mjs': `import { ApolloClient, gql, HttpLink, InMemoryCache } from '@apollo/client';
        const client = new ApolloClient({ link: new HttpLink({ uri: '${schema}' }), cache: new InMemoryCache() });
        await client.mutate({ mutation: gql\`${mutation}\` });
        console.log(JSON.stringify((await client.query({ query: gql\`${query}\` })).data));`,
      },
    );
    expect(JSON.parse(output)).toMatchObject(JSON.parse(blocks('graphql', 'json')[1]!));
    expect(readFileSync(join(folder, 'gql/graphql.ts'), 'utf8')).toMatch(
      /type ShelfQuery = .*name: string, books_count: number/,
    );
    await shell('rm -r node_modules');
  },
);

describe('gRPC', needs(`buf, grpcurl and grpcio-tools in ${tools}`, existsSync(tools)), () => {
  let output: string;
  beforeAll(async () => void (output = await shell(blocks('grpc', 'sh')[0]!)));

  test('grpcurl works by reflection', () => {
    for (const part of ['"SERVING"', '"summary"', 'rpc Live']) expect(output).toContain(part);
  });

  test('buf lint passes, and the generated code is current', async () => {
    await shell(
      `buf lint '${root}/proto' && buf build '${root}/proto' --as-file-descriptor-set -o files.binpb`,
    );
    const { file } = fromBinary(FileDescriptorSetSchema, readFileSync(join(folder, 'files.binpb')));
    const { name, messageType, service } = DatabaseService.file.proto;
    const built = file.find((each) => each.name === name)!;
    expect([built.messageType, built.service]).toEqual([messageType, service]);
  });

  test('a generated Python client', async () => {
    expect(await shell(blocks('grpc', 'sh')[1]!, { 'main.py': blocks('grpc', 'python')[0]! })).toBe(
      "{'euros': 100}\n1000000\n",
    );
  });

  test('a generated Go client', atFullEffort, async () => {
    expect(await shell(blocks('grpc', 'sh')[2]!, { 'main.go': blocks('grpc', 'go')[0]! })).toBe(
      '{"euros":50}\n1000000\n',
    );
  });
});
