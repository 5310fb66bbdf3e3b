import { writeFile } from 'node:fs/promises';
import { isThemisError } from '@themisdb/base';
import type { ThemisClient } from '@themisdb/client';
import { themisError } from '@themisdb/protocol';
import { withClient, type ConnectionFlags } from '../connection.ts';
import { examinationText, examine } from '../doctor/examine.ts';
import { byteSize, plural } from '../render/words.ts';
import type { Setup } from './index.ts';
import { withUrl } from './login.ts';

/** The response of GET /api/admin/diagnostics. */
interface Diagnostics {
  readonly nodes: readonly {
    readonly id: number;
    readonly runtime: object;
    readonly settings: object;
    readonly metrics: string;
    readonly history: readonly object[];
    readonly log: readonly object[];
  }[];
  readonly unreachable: readonly number[];
}

const clusterFiles = {
  'sizes.json': '/api/admin/sizes',
  'clock.json': '/api/admin/clock',
  'statements.json': '/api/admin/statements?all=true&limit=1000',
  'slow-queries.json': '/api/admin/slow-queries?all=true&limit=1000',
};

export const setupDebug: Setup = (command, terminal) => {
  withUrl(command)
    .addHelpText(
      'after',
      `
The file (default: themisdb-debug.zip) has the findings of "doctor", the topology, sizes and statement statistics, and
the settings, metrics and recent log lines of each node. It has no documents, literals, user names or secrets, but
it does name hosts, collections and attributes. Parts that could not be collected are listed in missing.txt.`,
    )
    .action((action: string, given: string | undefined, flags: ConnectionFlags) => {
      if (action !== 'zip') command.error(`error: no such action: ${action}; allowed: zip`);
      const path = given ?? 'themisdb-debug.zip';
      return withClient(flags, terminal, async (client) => {
        const { files, missing } = await collect(client);
        if (missing.length > 0)
          files.set('missing.txt', missing.map((line) => `${line}\n`).join(''));
        const { zipSync } = await import('fflate');
        const zip = zipSync(
          Object.fromEntries([...files].map(([name, text]) => [name, Buffer.from(text)])),
        );
        await writeFile(path, zip, { flag: 'wx', mode: 0o600 }).catch(
          (error: NodeJS.ErrnoException) => {
            const why = error.code === 'EEXIST' ? 'it exists already' : error.message;
            throw themisError('CONFIG_INVALID', {
              message: `cannot write ${path}: ${why}; name another file`,
            });
          },
        );
        for (const line of missing) terminal.stderr.write(`not collected: ${line}\n`);
        terminal.stdout.write(
          `wrote ${path} (${plural(files.size, 'file')}, ${byteSize(zip.length)})\n`,
        );
      });
    });
};

/** Collects as much as a damaged cluster and the caller's permissions allow. */
async function collect(
  client: ThemisClient,
): Promise<{ files: Map<string, string>; missing: string[] }> {
  const examination = await examine(client);
  const files = new Map([
    ['doctor.txt', examinationText(examination)],
    ['topology.json', jsonText(examination.topology)],
  ]);
  if (examination.balance !== undefined) files.set('moves.json', jsonText(examination.balance));
  const missing: string[] = [];
  const get = <Body>(part: string, path: string): Promise<Body | undefined> =>
    client.request<Body>('GET', path).catch((error: unknown) => {
      if (!isThemisError(error)) throw error;
      missing.push(`${part}: ${error.message}`);
      return undefined;
    });
  for (const [name, path] of Object.entries(clusterFiles)) {
    const body = await get<object>(name, path);
    if (body !== undefined) files.set(name, jsonText(body));
  }
  const diagnostics = await get<Diagnostics>('nodes', '/api/admin/diagnostics');
  for (const { id, runtime, settings, metrics, history, log } of diagnostics?.nodes ?? []) {
    const folder = `nodes/${Number(id)}`;
    files.set(`${folder}/runtime.json`, jsonText(runtime));
    files.set(`${folder}/settings.json`, jsonText(settings));
    files.set(`${folder}/metrics.txt`, metrics);
    files.set(`${folder}/history.json`, jsonText(history));
    files.set(`${folder}/log.jsonl`, log.map((line) => jsonText(line, 0)).join(''));
  }
  for (const id of diagnostics?.unreachable ?? []) missing.push(`node ${id}: it did not respond`);
  return { files, missing };
}

/** The fields that name a person. */
const personal: ReadonlySet<string> = new Set(['user', 'signed_request']);

function jsonText(body: object, indent = 2): string {
  const plain = (key: string, value: unknown): unknown =>
    personal.has(key) ? undefined : typeof value === 'bigint' ? Number(value) : value;
  return `${JSON.stringify(body, plain, indent)}\n`;
}
