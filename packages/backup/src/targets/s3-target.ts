import { buffer } from 'node:stream/consumers';
import { hasCode } from '@themisdb/base';
import { S3Client, xmlElements, xmlValues, type S3ClientOptions } from './s3-client.ts';
import { damagedFile, targetFailed, type BackupTarget, type Listing } from './target.ts';

export interface S3TargetOptions extends S3ClientOptions {
  /** The common start of all keys: empty, or ending with a slash. */
  readonly prefix: string;
}

const partBytes: number = 8 * 1024 * 1024;
/** An upload may have 10,000 parts, so the part size grows by `partBytes` after this many. */
const partsPerSize = 500;

/**
 * Stores backups in a bucket of S3 or a compatible service. Large files are written and read in parts, so memory
 * use is bounded, and a lost connection repeats only one part.
 */
export class S3Target implements BackupTarget {
  readonly description: string;
  readonly #client: S3Client;
  readonly #prefix: string;

  constructor(options: S3TargetOptions) {
    this.#client = new S3Client(options);
    this.#prefix = options.prefix;
    this.description = `s3://${options.bucket}/${options.prefix}`.slice(0, -1);
  }

  async write(name: string, chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const key = this.#prefix + name;
    let uploadId: string | undefined;
    const parts: string[] = [];
    try {
      for await (const { body, isLast } of inParts(chunks)) {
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
      await this.#client.send({ method: 'POST', key, query: { uploadId: uploadId! }, body });
    } catch (error) {
      if (uploadId !== undefined) await this.#abortUpload(key, uploadId).catch(() => undefined);
      throw error;
    }
  }

  async create(name: string, bytes: Uint8Array): Promise<boolean> {
    const { code } = await this.#client.send({
      method: 'PUT',
      key: this.#prefix + name,
      headers: { 'if-none-match': '*' },
      body: bytes,
      expects: ['PreconditionFailed'],
    });
    // The file may come from an earlier attempt whose response was lost.
    return code === undefined || (await buffer(this.read(name))).equals(bytes);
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
): AsyncGenerator<{ readonly body: Buffer; readonly isLast: boolean }> {
  let gathered: Uint8Array[] = [];
  let [bytes, count] = [0, 0];
  for await (const chunk of chunks) {
    if (bytes >= partBytes * (1 + Math.floor(count / partsPerSize))) {
      yield { body: Buffer.concat(gathered), isLast: false };
      [gathered, bytes, count] = [[], 0, count + 1];
    }
    gathered.push(chunk);
    bytes += chunk.length;
  }
  yield { body: Buffer.concat(gathered), isLast: true };
}
