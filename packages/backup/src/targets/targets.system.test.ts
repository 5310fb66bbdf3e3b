import { randomBytes } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { afterAll, afterEach, describe, expect, test } from 'vitest';
import { needs } from '@themisdb/testing/needs';
import { startTestS3 } from '../testing/s3-server.ts';
import { openTarget, type TargetOptions } from './open-target.ts';
import type { BackupTarget } from './target.ts';

const s3 = await startTestS3();
const folder = mkdtempSync(join(tmpdir(), 'themis-target-'));
afterEach(() => {
  if (s3 !== undefined) s3.fault = undefined;
});
afterAll(async () => {
  await s3?.close();
  rmSync(folder, { recursive: true });
});

const mebibyte = 1024 * 1024;
/** Three parts of an upload. */
const large = Array.from({ length: 17 }, () => randomBytes(mebibyte));
const isLarge = async (chunks: AsyncIterable<Uint8Array>): Promise<boolean> =>
  (await buffer(chunks)).equals(Buffer.concat(large));
const failure = (reason: string, message = ''): object => ({
  code: 'BACKUP_TARGET_FAILED',
  details: { reason },
  message: expect.stringContaining(message),
});

function inS3(prefix: string, options: Partial<TargetOptions> = {}): BackupTarget {
  return openTarget(s3!.address(prefix), {
    variables: s3!.variables,
    allowsEndpoint: () => true,
    retryMs: 1,
    ...options,
  });
}

const inFolder = (name: string): BackupTarget =>
  openTarget(join(folder, name), { variables: {}, allowsEndpoint: () => true });

describe.for([['a folder', inFolder] as const, ...(s3 ? [['S3', inS3] as const] : [])])(
  '%s',
  ([, open]) => {
    test('stores, lists and removes files', async () => {
      const target = open('files');
      expect(await target.list('')).toEqual({ files: new Map(), folders: [] });
      await target.write('a/large', Readable.from(large));
      expect(await target.create('a/small', Buffer.from('first'))).toBe(true);
      expect(await target.create('a/small', Buffer.from('second'))).toBe(false);
      expect(String(await buffer(target.read('a/small')))).toBe('first');
      expect(await isLarge(target.read('a/large'))).toBe(true);
      expect((await target.list('')).folders).toEqual(['a']);
      expect(Object.fromEntries((await target.list('a')).files)).toEqual({
        large: 17 * mebibyte,
        small: 5,
      });
      await target.remove('a/small');
      await expect(buffer(target.read('a/small'))).rejects.toMatchObject({
        code: 'BACKUP_CORRUPT',
      });
      await target.removeFolder('a');
      expect((await target.list('a')).files.size).toBe(0);
    });

    test('a file whose source fails does not appear', async () => {
      const target = open('failing');
      async function* failing(): AsyncGenerator<Uint8Array> {
        yield* Readable.from(large.slice(0, 9));
        throw new Error('the source failed');
      }
      await expect(target.write('a/file', failing())).rejects.toThrow('the source failed');
      expect((await target.list('a')).files.size).toBe(0);
    });
  },
);

describe('a faulty S3', needs('SeaweedFS', s3 !== undefined), () => {
  test('a connection that breaks in the middle of a part repeats only that part', async () => {
    const seen: string[] = [];
    s3!.fault = (incoming, response, pass) => {
      const part = /partNumber=(\d)/.exec(incoming.url!)?.[1] ?? incoming.headers.range;
      if (part === undefined) return pass();
      const isFirstTime = !seen.includes(part);
      seen.push(part);
      if (isFirstTime && part === '2') incoming.once('data', () => response.destroy());
      else if (isFirstTime && part.startsWith(`bytes=${8 * mebibyte}`))
        response
          .writeHead(206, { 'content-length': 8 * mebibyte })
          .write('half', () => response.destroy());
      else pass();
    };
    const target = inS3('broken');
    await target.write('file', Readable.from(large));
    expect(seen).toEqual(['1', '2', '2', '3']);
    expect(await isLarge(target.read('file'))).toBe(true);
    expect(seen).toHaveLength(8);
  });

  test('a manifest whose response was lost counts as created', async () => {
    const target = inS3('lost');
    await target.create('file', Buffer.from('same'));
    expect(await target.create('file', Buffer.from('same'))).toBe(true);
  });

  test('a server that does not respond times out', async () => {
    s3!.fault = () => undefined;
    await expect(inS3('slow', { timeoutMs: 20 }).list('')).rejects.toMatchObject(
      failure('unavailable', 'timeout'),
    );
  });

  test('a full bucket is reported, and the upload is aborted', async () => {
    let aborts = 0;
    s3!.fault = (incoming, response, pass) => {
      if (incoming.method === 'DELETE') aborts++;
      if (!incoming.url!.includes('partNumber=2')) return pass();
      incoming
        .resume()
        .on('end', () => response.writeHead(403).end('<Error><Code>QuotaExceeded</Code></Error>'));
    };
    await expect(inS3('full').write('file', Readable.from(large))).rejects.toMatchObject(
      failure('full'),
    );
    expect(aborts).toBe(1);
  });

  test('a wrong key and an unknown bucket are reported', async () => {
    const variables = { ...s3!.variables, AWS_SECRET_ACCESS_KEY: 'wrong' };
    await expect(inS3('', { variables }).list('')).rejects.toMatchObject(
      failure('denied', 'SignatureDoesNotMatch'),
    );
    const address = s3!.address('').replace('backups', 'unknown');
    const unknown = openTarget(address, { variables: s3!.variables, allowsEndpoint: () => true });
    await expect(unknown.list('')).rejects.toMatchObject(failure('invalid', 'NoSuchBucket'));
  });

  test('a long listing is read page by page', async () => {
    const target = inS3('pages');
    for (let n = 0; n < 1010; n += 10)
      await Promise.all(
        Array.from({ length: 10 }, (_, i) => target.create(`a/${n + i}`, Buffer.from('x'))),
      );
    expect((await target.list('a')).files.size).toBe(1010);
  });
});
