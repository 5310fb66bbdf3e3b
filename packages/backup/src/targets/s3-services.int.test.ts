// The rules in which services differ, each as its documentation or its users describe it, on a server in memory.
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { expect, onTestFinished, test, vi } from 'vitest';
import { openTarget } from './open-target.ts';
import type { BackupTarget } from './target.ts';

type Reply = readonly [status: number, body?: string | Buffer, headers?: Record<string, string>];
/** May reply in place of the service, which ignores the conditions of writes. `serve` applies the request. */
type Rule = (request: IncomingMessage, body: Buffer, serve: () => Reply) => Reply | undefined;

const failure = (status: number, code: string): Reply => [
  status,
  `<Error><Code>${code}</Code></Error>`,
];
const credentials = { AWS_ACCESS_KEY_ID: 'id', AWS_SECRET_ACCESS_KEY: 'secret' };

async function serviceWith(rule: Rule): Promise<BackupTarget> {
  const objects = new Map<string, Buffer>();
  let parts: Buffer[] | undefined;
  const serve = ({ method, url }: IncomingMessage, body: Buffer): Reply => {
    const [key = '', query = ''] = url!.split('?');
    const found = objects.get(key);
    if (method === 'GET') return found === undefined ? failure(404, 'NoSuchKey') : [200, found];
    if (query.startsWith('uploads')) parts = [];
    else if (query === '') objects.set(key, body);
    else if (parts === undefined) return failure(404, 'NoSuchUpload');
    else if (method === 'PUT') parts.push(body);
    else {
      if (method === 'POST') objects.set(key, Buffer.concat(parts));
      parts = undefined;
    }
    return [200, '<UploadId>1</UploadId>'];
  };
  const server = createServer((request, response) => {
    void buffer(request).then((body) => {
      const apply = (): Reply => serve(request, body);
      const [status, content, headers] = rule(request, body, apply) ?? apply();
      response.writeHead(status, headers).end(content);
    });
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => void server.close());
  const endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return openTarget(`s3://bucket?endpoint=${endpoint}`, {
    variables: credentials,
    allowsEndpoint: () => true,
    retryMs: 1,
  });
}

const mebibytes = (...sizes: number[]): Readable =>
  Readable.from(sizes.map((size) => Buffer.alloc(size * 2 ** 20)));

test('parts have one size, as R2 needs, and a checksum, as Object Lock needs', async () => {
  const sizes: number[] = [];
  const target = await serviceWith(({ method, headers }, body) => {
    if (method !== 'PUT') return undefined;
    sizes.push(body.length / 2 ** 20);
    const md5 = createHash('md5').update(body).digest('base64');
    return headers['content-md5'] === md5 ? undefined : failure(400, 'InvalidRequest');
  });
  await target.write('file', mebibytes(3, 7, 7));
  expect(sizes).toEqual([8, 8, 1]);
});

test.each(['ignores', 'refuses'])(
  'a service that %s conditions keeps the first file',
  async (how) => {
    let conditions = 0;
    const target = await serviceWith(({ headers }) => {
      if (headers['if-none-match'] === undefined || how === 'ignores') return undefined;
      conditions++;
      return failure(501, 'NotImplemented');
    });
    expect(await target.create('a', Buffer.from('first'))).toBe(true);
    expect(await target.create('a', Buffer.from('second'))).toBe(false);
    expect(await target.create('b', Buffer.from('other'))).toBe(true);
    expect(String(await buffer(target.read('a')))).toBe('first');
    expect(conditions).toBe(how === 'refuses' ? 1 : 0);
  },
);

test('an upload that is gone counts as complete only if its file exists', async () => {
  const isCompletion = ({ method, url }: IncomingMessage): boolean =>
    method === 'POST' && url!.includes('uploadId');
  const lost = await serviceWith((request, _, serve) =>
    isCompletion(request) && serve()[0] === 200 ? failure(503, 'SlowDown') : undefined,
  );
  await lost.write('file', mebibytes(9));
  const aborted = await serviceWith((request) =>
    isCompletion(request) ? failure(404, 'NoSuchUpload') : undefined,
  );
  await expect(aborted.write('file', mebibytes(9))).rejects.toThrow('was aborted');
});

test('a wrong region is named', async () => {
  const target = await serviceWith(() => [301, '', { 'x-amz-bucket-region': 'eu-north-1' }]);
  await expect(target.list('')).rejects.toThrow('?region=eu-north-1');
});

test.each([
  [{ AWS_DEFAULT_REGION: 'cn-north-1' }, 'https://bucket.s3.cn-north-1.amazonaws.com.cn/'],
  [{ AWS_ENDPOINT_URL: 'https://a.test' }, 'https://a.test/bucket/'],
  [
    { AWS_ENDPOINT_URL: 'https://a.test', AWS_ENDPOINT_URL_S3: 'https://b.test' },
    'https://b.test/bucket/',
  ],
])('%j chooses the server', async (given, url) => {
  const sent = vi.spyOn(globalThis, 'fetch').mockResolvedValue(new Response('<ListBucketResult/>'));
  onTestFinished(() => sent.mockRestore());
  const variables = { ...credentials, ...given };
  await openTarget('s3://bucket', { variables, allowsEndpoint: () => true }).list('');
  expect((sent.mock.calls[0]![0] as URL).href.split('?')[0]).toBe(url);
});
