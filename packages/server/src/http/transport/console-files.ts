import { readFile, stat } from 'node:fs/promises';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { createRequire } from 'node:module';
import { dirname, extname, join } from 'node:path';

const types: Readonly<Record<string, string>> = {
  '.html': 'text/html; charset=utf-8',
  '.js': 'text/javascript; charset=utf-8',
  '.css': 'text/css; charset=utf-8',
  '.svg': 'image/svg+xml',
  '.json': 'application/json',
  '.jsonl': 'application/x-ndjson',
  '.ttf': 'font/ttf',
};

/**
 * The content security policy of the console. Scripts, requests and images are restricted to this node,
 * and no page may embed the console in a frame. Inline styles are allowed, because MUI and the editor
 * create them at run time, but they cannot load anything from other sites.
 */
const policy = [
  "default-src 'none'",
  "script-src 'self'",
  "style-src 'self' 'unsafe-inline'",
  "img-src 'self' data: blob:",
  "font-src 'self'",
  "connect-src 'self'",
  "worker-src 'self'",
  "base-uri 'none'",
  "form-action 'none'",
  "frame-ancestors 'none'",
].join('; ');

const commonHeaders = {
  'content-security-policy': policy,
  'x-content-type-options': 'nosniff',
  'referrer-policy': 'no-referrer',
  'cross-origin-opener-policy': 'same-origin',
};

/** Matches the file names of the build, but no path that escapes the folder. */
const fileName = /^\w[\w-]*(?:[./][\w-]+)*$/;

/** Serves the built files of the web console below `/ui`, and redirects browsers there from `/`. */
export class ConsoleFiles {
  readonly #folder: string | undefined;

  /** `folder` holds the built console; default is the package `@themisdb/admin`, when it is installed. */
  constructor(folder: string | undefined = builtFolder()) {
    this.#folder = folder;
  }

  /**
   * Serves the request if it is for the console, or returns false. `defaults` holds extra headers as
   * alternating names and values.
   */
  take(
    request: IncomingMessage,
    response: ServerResponse,
    defaults: readonly string[] = [],
  ): boolean {
    const { method, headers } = request;
    if (method !== 'GET' && method !== 'HEAD') return false;
    const [path] = request.url!.split('?', 1) as [string];
    if (path === '/' && headers.accept?.includes('text/html') === true) {
      response.writeHead(302, { location: '/ui/', vary: 'accept', 'content-length': 0 }).end();
      return true;
    }
    if (path !== '/ui' && !path.startsWith('/ui/')) return false;
    for (let i = 0; i < defaults.length; i += 2) response.setHeader(defaults[i]!, defaults[i + 1]!);
    void this.#serve(path.slice('/ui/'.length), request, response);
    return true;
  }

  async #serve(name: string, request: IncomingMessage, response: ServerResponse): Promise<void> {
    const isNamedByContent = name.startsWith('assets/');
    // Paths within the console have no file of their own; index.html does the routing.
    const file =
      (await this.#find(name)) ??
      (isNamedByContent || name.startsWith('demo/') ? undefined : await this.#find('index.html'));
    if (file === undefined) return refuse(response, (await this.#find('index.html')) !== undefined);
    const head = {
      ...commonHeaders,
      'cache-control': isNamedByContent ? 'public, max-age=31536000, immutable' : 'no-cache',
      etag: file.etag,
      vary: 'accept-encoding',
    };
    if (request.headers['if-none-match'] === file.etag) {
      response.writeHead(304, head).end();
      return;
    }
    const takesGzip = /\bgzip\b/.test(String(request.headers['accept-encoding']));
    const small = takesGzip ? await contentOf(`${file.path}.gz`) : undefined;
    const body = small ?? (await contentOf(file.path));
    if (body === undefined) return refuse(response, true);
    response.writeHead(200, {
      ...head,
      'content-type': types[extname(file.path)] ?? 'application/octet-stream',
      'content-length': body.length,
      ...(small !== undefined && { 'content-encoding': 'gzip' }),
    });
    response.end(request.method === 'HEAD' ? undefined : body);
  }

  async #find(name: string): Promise<{ readonly path: string; readonly etag: string } | undefined> {
    if (this.#folder === undefined || !fileName.test(name)) return undefined;
    const path = join(this.#folder, name);
    const found = await stat(path).catch(absent);
    if (found?.isFile() !== true) return undefined;
    const etag = `"${found.size.toString(36)}-${Math.floor(found.mtimeMs).toString(36)}"`;
    return { path, etag };
  }
}

function contentOf(path: string): Promise<Buffer | undefined> {
  return readFile(path).catch(absent);
}

/**
 * Treats a missing file as absent rather than as an error, because the console may be rebuilt or removed
 * while the server runs.
 */
function absent(error: NodeJS.ErrnoException): undefined {
  if (error.code === 'ENOENT' || error.code === 'ENOTDIR') return undefined;
  throw error;
}

function refuse(response: ServerResponse, isBuilt: boolean): void {
  const text = isBuilt
    ? 'The console has no such file. Reload the page: the console may have been rebuilt.\n'
    : 'The console is not part of this installation. In a clone of the repository `npm start` builds it.\n';
  response.writeHead(404, { 'content-type': 'text/plain; charset=utf-8' }).end(text);
}

function builtFolder(): string | undefined {
  try {
    return join(
      dirname(createRequire(import.meta.url).resolve('@themisdb/admin/package.json')),
      'dist',
    );
  } catch {
    return undefined;
  }
}
