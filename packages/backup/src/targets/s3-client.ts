import { createHash } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { AwsV4Signer } from 'aws4fetch';
import { targetFailed, type FailureReason } from './target.ts';

export interface S3Credentials {
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  readonly sessionToken?: string | undefined;
}

export interface S3ClientOptions {
  /** The URL of the bucket, without a trailing slash. */
  readonly bucketUrl: string;
  /** The name of the bucket, for messages. */
  readonly bucket: string;
  readonly region: string;
  readonly credentials: S3Credentials;
  readonly signal?: AbortSignal | undefined;
  /** The time limit of one attempt, including the response body. Default: two minutes. */
  readonly timeoutMs?: number | undefined;
  /** The pause before the second attempt. It doubles with each further one. Default 500. */
  readonly retryMs?: number | undefined;
}

export interface S3Request {
  readonly method: 'GET' | 'PUT' | 'POST' | 'DELETE';
  readonly key: string;
  readonly query?: Readonly<Record<string, string>>;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: Uint8Array;
  /** The error codes of S3 that the caller handles. */
  readonly expects?: readonly string[];
}

export interface S3Response {
  readonly status: number;
  readonly headers: Headers;
  readonly body: Buffer;
  /** The error code of S3, if the request failed. */
  readonly code: string | undefined;
}

const attemptsMax = 5;

/** Sends signed requests to one bucket, and repeats them after a timeout, a lost connection or a server error. */
export class S3Client {
  readonly #options: S3ClientOptions;

  constructor(options: S3ClientOptions) {
    this.#options = options;
  }

  /** @throws BACKUP_TARGET_FAILED, or the reason of the signal. */
  async send(request: S3Request): Promise<S3Response> {
    const { bucket, signal, retryMs = 500 } = this.#options;
    const subject = `${request.method} s3://${bucket}/${request.key}`;
    for (let attempt = 1; ; attempt++) {
      signal?.throwIfAborted();
      let problem: string;
      try {
        const response = await this.#attempt(request);
        const { status, code, body } = response;
        if (code === undefined || request.expects?.includes(code) === true) return response;
        const [message] = xmlValues(body.toString(), 'Message');
        problem = `${status} ${code}${message === undefined ? '' : `: ${message.slice(0, 200)}`}`;
        const region = response.headers.get('x-amz-bucket-region') ?? this.#options.region;
        if (region !== this.#options.region && (status === 301 || status === 400))
          problem += `, because the bucket is in another region: add ?region=${region.slice(0, 50)}`;
        const reason = reasonOf(status, code);
        if (reason !== 'unavailable')
          throw targetFailed(reason, `${subject} failed with ${problem}`);
      } catch (error) {
        signal?.throwIfAborted();
        problem = networkProblem(error);
      }
      if (attempt === attemptsMax)
        throw targetFailed(
          'unavailable',
          `${subject} failed ${attempt} times, last with ${problem}`,
        );
      await sleep(retryMs * 2 ** (attempt - 1), undefined, { signal }).catch(() => undefined);
    }
  }

  async #attempt({ method, key, query = {}, headers, body }: S3Request): Promise<S3Response> {
    const { bucketUrl, region, credentials, signal, timeoutMs = 120_000 } = this.#options;
    const path = key.split('/').map(encodeURIComponent).join('/');
    const search = Object.entries(query).map((pair) => pair.map(encodeURIComponent).join('='));
    const { sessionToken, ...keys } = credentials;
    // Signing the hash makes S3 reject a body that was altered on its way.
    const hash = createHash('sha256').update(body ?? '');
    // A bucket with Object Lock also needs a checksum in this header.
    const checksum = body && { 'content-md5': createHash('md5').update(body).digest('base64') };
    const signed = await new AwsV4Signer({
      ...keys,
      ...(sessionToken === undefined ? {} : { sessionToken }),
      service: 's3',
      region,
      method,
      url: `${bucketUrl}/${path}${search.length === 0 ? '' : '?'}${search.join('&')}`,
      headers: { ...headers, ...checksum, 'x-amz-content-sha256': hash.digest('hex') },
    }).sign();
    const ending = new AbortController();
    const abort = (): void => ending.abort();
    const timer = setTimeout(abort, timeoutMs);
    signal?.addEventListener('abort', abort);
    try {
      signal?.throwIfAborted();
      const response = await fetch(signed.url, {
        method,
        headers: signed.headers,
        body: (body as Uint8Array<ArrayBuffer> | undefined) ?? null,
        redirect: 'manual',
        signal: ending.signal,
      });
      const { status, ok } = response;
      const bytes = Buffer.from(await response.arrayBuffer());
      // Completing a multipart upload can fail with the status 200.
      const isFailure = !ok || (method === 'POST' && bytes.includes('<Error>'));
      const named =
        status === 501 ? 'NotImplemented' : xmlValues(isFailure ? bytes.toString() : '', 'Code')[0];
      const code = isFailure ? (named ?? 'Error') : undefined;
      return { status, headers: response.headers, body: bytes, code };
    } finally {
      clearTimeout(timer);
      signal?.removeEventListener('abort', abort);
    }
  }
}

function reasonOf(status: number, code: string): FailureReason {
  if (status === 507 || /Quota|StorageFull/.test(code)) return 'full';
  if (status === 401 || status === 403 || /Token/.test(code)) return 'denied';
  if (status === 501) return 'invalid';
  const isTransient = /^(RequestTimeout|IncompleteBody|ConditionalRequestConflict)$/.test(code);
  return isTransient || status === 200 || status === 429 || status >= 500
    ? 'unavailable'
    : 'invalid';
}

/** Describes a timeout or a network failure of `fetch`. Rethrows any other error. */
function networkProblem(error: unknown): string {
  if ((error as Error).name === 'AbortError') return 'a timeout';
  if (!(error instanceof TypeError)) throw error;
  const { code, message } = (error.cause ?? error) as NodeJS.ErrnoException;
  return `a connection error (${code ?? message})`;
}

const entities: Readonly<Record<string, string>> = {
  amp: '&',
  lt: '<',
  gt: '>',
  quot: '"',
  apos: "'",
};

/** Returns the contents of all elements with this name in a response of S3, which has only simple XML. */
export function xmlElements(xml: string, name: string): string[] {
  return xml
    .split(`<${name}>`)
    .slice(1)
    .map((rest) => rest.split(`</${name}>`, 1)[0]!);
}

/** Like `xmlElements`, for elements that contain text. */
export function xmlValues(xml: string, name: string): string[] {
  return xmlElements(xml, name).map((text) =>
    text.replaceAll(/&(?:#(\d{1,5})|(\w+));/g, (whole, code?: string, entity?: string) =>
      code === undefined ? (entities[entity!] ?? whole) : String.fromCodePoint(Number(code)),
    ),
  );
}
