// Describes what a build stores, without the contents: the names of its files, and the kinds of its keys.
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { openRocksDB } from '@themisdb/kv-rocksdb';
import { git } from './builds.ts';

export interface Layout {
  readonly versions: {
    readonly cluster: number;
    readonly data: number;
    readonly log: number;
  };
  readonly parts: readonly string[];
}

/** RocksDB names its own files, and a kill can interrupt the replacement of any file. */
const notOurs = /\/state\/(?!runs\b)|\.(new|partial)$/;
const engines = ['single/data/state', 'node2/data/state', 'embedded/state'];

/** @param folder What `fill` has copied. Its engines are opened, which changes them. */
export async function layoutOf(build: string, folder: string): Promise<Layout> {
  const { space, metaName, idempotencyTag } = await load<KeyTables>(
    build,
    'storage',
    'format/keys.js',
  );
  const parts = [
    ...readdirSync(folder, { recursive: true, encoding: 'utf8' })
      .filter((path) => !notOurs.test(path))
      .map((path) => `file ${patternOf(path)}`),
    ...Object.values(space).map((number) => `key ${number}`),
    ...Object.values(metaName).map((letter) => `key ${space['meta']} ${letter}`),
    ...Object.values(idempotencyTag).map((tag) => `tag ${tag}`),
  ];
  for (const engine of engines) parts.push(...(await keysIn(join(folder, engine), space['meta']!)));
  return { versions: await versionsOf(build), parts: [...new Set(parts)].sort() };
}

export async function versionsOf(build: string): Promise<Layout['versions']> {
  type Versioned = { formatVersion: number };
  const { clusterVersions } = await load<{ clusterVersions: { newest: number } }>(
    build,
    'base',
    'cluster-version.js',
  );
  return {
    cluster: clusterVersions.newest,
    data: (await load<Versioned>(build, 'storage', 'format/versions.js')).formatVersion,
    log: (await load<Versioned>(build, 'wal', 'format.js')).formatVersion,
  };
}

function load<Module>(build: string, name: string, path: string): Promise<Module> {
  return import(pathToFileURL(join(build, 'packages', name, 'dist', path)).href) as Promise<Module>;
}

/**
 * Returns the names that the modules which use a data folder keep in constants. No fixture can have every file, because
 * some exist only after an incident, such as `lost-nodes`.
 *
 * @param commit Default: the working tree.
 */
export function namesInSources(commit?: string): string[] {
  const grep = (flags: string, pattern: string, paths: readonly string[]): string[] =>
    git(
      'grep',
      flags,
      '-e',
      pattern,
      ...(commit === undefined ? [] : [commit]),
      '--',
      ...paths,
    ).split('\n');
  const inSources = (packages: string): string[] => [
    `packages/${packages}/src/*.ts`,
    ':!*.test.ts',
    ':!*/testing/*',
  ];
  const modules = [
    ...grep(
      '-lE',
      String.raw`TextFile\(|[dD]isk[?!]?\.(open|exists|makeDirectory)\(`,
      inSources('*'),
    ),
    ...grep('-lF', 'writeFileSync(', inSources('server')),
  ].map((path) => path.replace(`${commit}:`, ''));
  const lines = grep('-hE', "^(export )?const [a-zA-Z]+ = '[^' ]+';", modules);
  return [...new Set(lines.map((line) => `name ${line.split("'")[1]}`))].sort();
}

interface KeyTables {
  readonly space: Readonly<Record<string, number>>;
  readonly metaName: Readonly<Record<string, string>>;
  readonly idempotencyTag: Readonly<Record<string, number>>;
}

/** Replaces the random parts and the numbers in a path. All data folders share one pattern. */
function patternOf(path: string): string {
  return path
    .replace(/^(single\/data|node\d\/data|embedded)\b/, 'data')
    .replaceAll(/[\da-f]{32}/g, '*')
    .replaceAll(/-[\da-f]{6}(?=\/|$)|-[\da-f]{16}\b/g, '-*')
    .replaceAll(/\d+/g, '#');
}

async function keysIn(path: string, metaSpace: number): Promise<Set<string>> {
  const engine = await openRocksDB({ path, cacheBytes: 0 });
  const kinds = new Set<string>();
  for await (const batch of engine.scan({}, { keysOnly: true }))
    for (const { key } of batch) {
      // The layers keep the keys of large regions under a prefix of their own.
      if (key[0] === 0xff) continue;
      const name = key[4] === metaSpace ? ` ${String.fromCharCode(key[5]!)}` : '';
      kinds.add(`key ${key[4]}${name}`);
    }
  await engine.close();
  return kinds;
}
