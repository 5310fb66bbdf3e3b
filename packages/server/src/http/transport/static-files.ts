import { readFile, stat } from 'node:fs/promises';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { createRequire } from 'node:module';
import { dirname, extname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { gunzip } from 'node:zlib';

const types: Readonly<Record<string, string>> = {
  '.html': 'text/html; charset=utf-8',
  '.js': 'text/javascript; charset=utf-8',
  '.css': 'text/css; charset=utf-8',
  '.txt': 'text/plain; charset=utf-8',
  '.md': 'text/markdown; charset=utf-8',
  '.svg': 'image/svg+xml',
  '.png': 'image/png',
  '.json': 'application/json',
  '.jsonl': 'application/x-ndjson',
  '.ttf': 'font/ttf',
  '.wasm': 'application/wasm',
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
  'x-content-type-options': 'nosniff',
  'referrer-policy': 'no-referrer',
  'cross-origin-opener-policy': 'same-origin',
};

/** Matches the file names of the build, but no path that escapes the folder. */
const fileName = /^\w[\w-]*(?:[./][\w-]+)*$/;

/** A folder of built files that is served below one path. */
interface Site {
  readonly path: string;
  readonly folder: string | undefined;
  readonly policy: string;
  /** The subfolder whose files are named by their content, and can therefore be cached forever. */
  readonly immutable: string;
  /** Returns the names of the files that may answer a request, in order of preference. */
  readonly candidates: (name: string) => readonly string[];
  readonly noSuchFile: string;
  readonly notBuilt: string;
}

const consoleSite: Omit<Site, 'folder'> = {
  path: '/ui',
  policy,
  immutable: 'assets/',
  // Paths within the console have no file of their own; index.html does the routing.
  candidates: (name) => (/^(assets|demo)\//.test(name) ? [name] : [name, 'index.html']),
  noSuchFile: 'The console has no such file. Reload the page: the console may have been rebuilt.',
  notBuilt:
    'The console is not part of this installation. In a clone of the repository `npm start` builds it.',
};

const docsSite: Omit<Site, 'folder'> = {
  path: '/docs',
  // The playground compiles WebAssembly.
  policy: policy.replace("script-src 'self'", "$& 'wasm-unsafe-eval'"),
  immutable: 'static/',
  candidates: (name) =>
    name === '' || name.endsWith('/') ? [`${name}index.html`] : [name, `${name}.html`],
  noSuchFile: 'The documentation has no such page. Its index is at /docs/.',
  notBuilt:
    'The documentation site has not been built yet. The first `npm start` builds it in the background, so reload this page in a few minutes. Otherwise run `npm run docs`, or read the folder docs of the repository.',
};

/** Serves the web console below `/ui` and the documentation below `/docs`, and redirects browsers from `/` to the console. */
export class StaticFiles {
  readonly #sites: readonly Site[];

  /** By default, the console is in the package `@themisdb/admin`, and the documentation in this package. */
  constructor(
    consoleFolder: string | undefined = builtFolder(),
    docsFolder: string = fileURLToPath(new URL('../../../site', import.meta.url)),
  ) {
    this.#sites = [
      { ...consoleSite, folder: consoleFolder },
      { ...docsSite, folder: docsFolder },
    ];
  }

  /**
   * Serves the request if it is for one of the sites, or returns false. `defaults` holds extra headers as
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
    if (!path.startsWith(consoleSite.path) && !path.startsWith(docsSite.path)) return false;
    const site = this.#sites.find((each) => `${path}/`.startsWith(`${each.path}/`));
    if (site === undefined) return false;
    for (let i = 0; i < defaults.length; i += 2) response.setHeader(defaults[i]!, defaults[i + 1]!);
    void this.#serve(site, path.slice(site.path.length + 1), request, response);
    return true;
  }

  async #serve(
    site: Site,
    name: string,
    request: IncomingMessage,
    response: ServerResponse,
  ): Promise<void> {
    const found = await find(site, site.candidates(name));
    if (
      found === undefined &&
      name.endsWith('/') &&
      (await find(site, [`${name.slice(0, -1)}.html`]))
    )
      return void response.writeHead(302, { location: `${site.path}/${name.slice(0, -1)}` }).end();
    const wantsPage = request.headers.accept?.includes('text/html') === true;
    const file = found ?? (wantsPage ? await find(site, ['404.html']) : undefined);
    if (file === undefined)
      return refuse(response, (await find(site, ['index.html'])) ? site.noSuchFile : site.notBuilt);
    const head = {
      ...commonHeaders,
      'content-security-policy': site.policy,
      'cache-control':
        found && name.startsWith(site.immutable)
          ? 'public, max-age=31536000, immutable'
          : 'no-cache',
      etag: file.etag,
      vary: 'accept-encoding',
    };
    if (found && request.headers['if-none-match'] === file.etag) {
      response.writeHead(304, head).end();
      return;
    }
    const takesGzip = /\bgzip\b/.test(String(request.headers['accept-encoding']));
    const stored = await readFile(file.path).catch(absent);
    // A file that is being rebuilt may be incomplete.
    const body =
      stored !== undefined && file.isCompressed && !takesGzip
        ? await promisify(gunzip)(stored).catch(() => undefined)
        : stored;
    if (body === undefined) return refuse(response, site.noSuchFile);
    response.writeHead(found ? 200 : 404, {
      ...head,
      'content-type': types[extname(file.name)] ?? 'application/octet-stream',
      'content-length': body.length,
      ...(file.isCompressed && takesGzip && { 'content-encoding': 'gzip' }),
    });
    response.end(request.method === 'HEAD' ? undefined : body);
  }
}

interface Found {
  readonly name: string;
  readonly path: string;
  readonly isCompressed: boolean;
  readonly etag: string;
}

/** Returns the first of the named files that exists. The package has most files only as `name.gz`. */
async function find({ folder }: Site, names: readonly string[]): Promise<Found | undefined> {
  for (const name of names) {
    if (folder === undefined || !fileName.test(name)) continue;
    for (const isCompressed of [true, false]) {
      const path = join(folder, isCompressed ? `${name}.gz` : name);
      const found = await stat(path).catch(absent);
      if (found?.isFile() !== true) continue;
      const etag = `"${found.size.toString(36)}-${Math.floor(found.mtimeMs).toString(36)}"`;
      return { name, path, isCompressed, etag };
    }
  }
  return undefined;
}

/**
 * Treats a missing file as absent rather than as an error, because the console may be rebuilt or removed
 * while the server runs.
 */
function absent(error: NodeJS.ErrnoException): undefined {
  if (error.code === 'ENOENT' || error.code === 'ENOTDIR' || error.code === 'ENAMETOOLONG')
    return undefined;
  throw error;
}

function refuse(response: ServerResponse, text: string): void {
  response.writeHead(404, { 'content-type': 'text/plain; charset=utf-8' }).end(`${text}\n`);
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
