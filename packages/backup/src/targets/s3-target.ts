import { buffer } from 'node:stream/consumers';
import { hasCode } from '@themisdb/base';
import { S3Client, xmlElements, xmlValues, type S3ClientOptions } from './s3-client.ts';
import { damagedFile, targetFailed, type BackupTarget, type Listing } from './target.ts';

export interface S3TargetOptions extends S3ClientOptions {
  /** The common start of all keys: empty, or ending with a slash. */
  readonly prefix: string;
}

const partBytes: number = 8 * 1024 * 1024;

/**
 * The size of each part of an upload, which may have 10,000. Cloudflare R2 needs one size for all but the last part.
 * Other services get larger parts only when that is the way to go on, because two parts are in memory.
 */
function partSizes(bucketUrl: string): (index: number) => number {
  if (new URL(bucketUrl).hostname.endsWith('.r2.cloudflarestorage.com')) return () => 8 * partBytes;
  return (index) => (index < 5000 ? partBytes : 20 * partBytes);
}

/**
 * Stores backups in a bucket of S3 or a compatible service. Large files are written and read in parts, so memory
 * use is bounded, and a lost connection repeats only one part.
 */
export class S3Target implements BackupTarget {
  readonly description: string;
  readonly #client: S3Client;
  readonly #prefix: string;
  readonly #partBytesOf: (index: number) => number;
  /** False once the service has refused a conditional write. */
  #takesConditions = true;

  constructor(options: S3TargetOptions) {
    this.#client = new S3Client(options);
    this.#prefix = options.prefix;
    this.#partBytesOf = partSizes(options.bucketUrl);
    this.description = `s3://${options.bucket}/${options.prefix}`.slice(0, -1);
  }

  async write(name: string, chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const key = this.#prefix + name;
    let uploadId: string | undefined;
    const parts: string[] = [];
    let bytes = 0;
    try {
      for await (const { body, isLast } of inParts(chunks, this.#partBytesOf)) {
        bytes += body.length;
        if (isLast && uploadId === undefined)
          return void (await this.#client.send({ method: 'PUT', key, body }));
        uploadId ??= await this.#beginUpload(key);
        const query = { partNumber: String(parts.length + 1), uploadId };
        const { headers } = await this.#client.send({ method: 'PUT', key, query, body });
        parts.push(
          `<Part><PartNumber>${query.partNumber}</PartNumber><ETag>${headers.get('etag')}</ETag></Part>`,
        );
      }
      const body = Buffer.from(
        `<CompleteMultipartUpload>${parts.join('')}</CompleteMultipartUpload>`,
      );
      const query = { uploadId: uploadId! };
      const expects = ['NoSuchUpload'];
      const { code } = await this.#client.send({ method: 'POST', key, query, body, expects });
      // An earlier attempt, whose response was lost, may have completed the upload.
      if (code !== undefined && (await this.#sizeOf(key)) !== bytes)
        throw targetFailed('unavailable', `the upload of ${this.description}/${name} was aborted`);
    } catch (error) {
      if (uploadId !== undefined) await this.#abortUpload(key, uploadId).catch(() => undefined);
      throw error;
    }
  }

  /** Some services ignore the condition of a write, and some refuse it, so the name is looked up first. */
  async create(name: string, bytes: Uint8Array): Promise<boolean> {
    const key = this.#prefix + name;
    if ((await this.#sizeOf(key)) === undefined && (await this.#putIfAbsent(key, bytes)))
      return true;
    // The file may come from an earlier attempt whose response was lost.
    return (await buffer(this.read(name))).equals(bytes);
  }

  async #putIfAbsent(key: string, body: Uint8Array): Promise<boolean> {
    if (this.#takesConditions) {
      const { code } = await this.#client.send({
        method: 'PUT',
        key,
        headers: { 'if-none-match': '*' },
        body,
        expects: ['PreconditionFailed', 'NotImplemented'],
      });
      if (code !== 'NotImplemented') return code === undefined;
      this.#takesConditions = false;
    }
    await this.#client.send({ method: 'PUT', key, body });
    return true;
  }

  /** Returns undefined if there is no such object. */
  async #sizeOf(key: string): Promise<number | undefined> {
    const { code, headers, body } = await this.#client.send({
      method: 'GET',
      key,
      headers: { range: 'bytes=0-0' },
      expects: ['NoSuchKey', 'InvalidRange'],
    });
    if (code !== undefined) return code === 'NoSuchKey' ? undefined : 0;
    return Number(headers.get('content-range')?.split('/')[1] ?? body.length);
  }

  async *read(name: string): AsyncGenerator<Uint8Array> {
    for (let offset = 0; ;) {
      const { code, status, headers, body } = await this.#client.send({
        method: 'GET',
        key: this.#prefix + name,
        headers: { range: `bytes=${offset}-${offset + partBytes - 1}` },
        expects: ['NoSuchKey', 'InvalidRange'],
      });
      if (code === 'NoSuchKey') throw damagedFile(this, name, 'is missing');
      if (code !== undefined || body.length === 0) return;
      yield body;
      offset += body.length;
      if (status !== 206 || offset >= Number(headers.get('content-range')?.split('/')[1])) return;
    }
  }

  async list(folder: string): Promise<Listing> {
    const prefix = this.#prefixOf(folder);
    const files = new Map<string, number>();
    const folders: string[] = [];
    for (let page = {}; ;) {
      const xml = await this.#query({ 'list-type': '2', delimiter: '/', prefix, ...page });
      if (!xml.includes('<ListBucketResult'))
        throw targetFailed('invalid', `the server of ${this.description} does not respond like S3`);
      for (const entry of xmlElements(xml, 'Contents')) {
        const name = xmlValues(entry, 'Key')[0]!.slice(prefix.length);
        if (name !== '') files.set(name, Number(xmlValues(entry, 'Size')[0]));
      }
      for (const entry of xmlElements(xml, 'CommonPrefixes'))
        folders.push(xmlValues(entry, 'Prefix')[0]!.slice(prefix.length, -1));
      const [token] = xmlValues(xml, 'NextContinuationToken');
      if (token === undefined || token === '') return { files, folders };
      page = { 'continuation-token': token };
    }
  }

  async remove(name: string): Promise<void> {
    await this.#client.send({ method: 'DELETE', key: this.#prefix + name, expects: ['NoSuchKey'] });
  }

  async removeFolder(folder: string): Promise<void> {
    for (const name of (await this.list(folder)).files.keys())
      await this.remove(`${folder}/${name}`);
    try {
      const xml = await this.#query({ uploads: '', prefix: this.#prefixOf(folder) });
      for (const upload of xmlElements(xml, 'Upload'))
        await this.#abortUpload(xmlValues(upload, 'Key')[0]!, xmlValues(upload, 'UploadId')[0]!);
    } catch (error) {
      // Listing the uploads of crashed nodes needs a separate permission, which is optional.
      if (!hasCode(error, 'BACKUP_TARGET_FAILED') || error.details['reason'] !== 'denied')
        throw error;
    }
  }

  #prefixOf(folder: string): string {
    return folder === '' ? this.#prefix : `${this.#prefix}${folder}/`;
  }

  async #query(query: Readonly<Record<string, string>>): Promise<string> {
    return (await this.#client.send({ method: 'GET', key: '', query })).body.toString();
  }

  async #beginUpload(key: string): Promise<string> {
    const { body } = await this.#client.send({ method: 'POST', key, query: { uploads: '' } });
    const [uploadId] = xmlValues(body.toString(), 'UploadId');
    if (uploadId !== undefined) return uploadId;
    throw targetFailed('invalid', `the server of ${this.description} did not begin an upload`);
  }

  async #abortUpload(key: string, uploadId: string): Promise<void> {
    await this.#client.send({
      method: 'DELETE',
      key,
      query: { uploadId },
      expects: ['NoSuchUpload'],
    });
  }
}

async function* inParts(
  chunks: AsyncIterable<Uint8Array>,
  partBytesOf: (index: number) => number,
): AsyncGenerator<{ readonly body: Buffer; readonly isLast: boolean }> {
  let gathered: Uint8Array[] = [];
  let [bytes, count] = [0, 0];
  for await (const chunk of chunks)
    for (let at = 0; at < chunk.length;) {
      if (bytes === partBytesOf(count)) {
        yield { body: Buffer.concat(gathered), isLast: false };
        [gathered, bytes, count] = [[], 0, count + 1];
      }
      const piece = chunk.subarray(at, at + partBytesOf(count) - bytes);
      gathered.push(piece);
      bytes += piece.length;
      at += piece.length;
    }
  yield { body: Buffer.concat(gathered), isLast: true };
}
