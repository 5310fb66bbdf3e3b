// Whichever process opens a folder first runs its database, and that may be a tool or a script without options. Four rules keep it
// from overriding those of the application:
//
// 1. The folder keeps its retention in the file `retention`, because a shorter one would delete history.
// 2. The owner publishes its options, and a guest that asks for others is refused.
// 3. A guest that takes over continues with the limits of the previous owner, on which the other guests rely.
// 4. Functions cannot be published, so a guest that lacks one of its owner's does not take over, and a guest that has one does
//    not join a successor without it.
import { readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import type { Log } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import { defaultRetention, type Retention as ShardRetention } from '@themisdb/storage';
import type { ServerConfig } from '../config/server-config.ts';
import { readOwnerFile, type PublishedOptions } from './owner-file.ts';

type Retention = Partial<Omit<ShardRetention, 'historyBytesMax'>>;

/** Of the options that are functions, it matters only whether they are there. */
export interface FolderOptions {
  readonly retention?: Retention | undefined;
  readonly historyBytesMax?: number | undefined;
  readonly queryLimits?: object | undefined;
  readonly rootKeys?: unknown;
  readonly rules?: unknown;
}

const name = 'retention';
const queryLimitsPrefix = 'queryLimits.';

/** Returns the given retention, completed by the one that the folder has kept. @throws DATA_CORRUPT */
export function retentionOf(folder: string, given: Retention = {}): Retention {
  const path = join(folder, name);
  let kept: [string, string][] = [];
  try {
    kept = Object.entries(JSON.parse(readFileSync(path, 'utf8')) as PublishedOptions);
  } catch (cause) {
    const { code = 'its content is damaged' } = cause as NodeJS.ErrnoException;
    if (code !== 'ENOENT')
      throw themisError('DATA_CORRUPT', {
        message: `${path} cannot be read (${code}); mend that, or remove the file and set the retention again`,
        cause,
      });
  }
  const all = [...kept, ...Object.entries(textsOf(given))];
  return {
    ...defaultRetention,
    ...Object.fromEntries(all.map(([key, text]) => [key, Number(text)])),
  };
}

/** Returns the retention in a server's settings. One that has its default does not shorten what the folder has kept. */
export function serverRetention(
  { data, engine, store }: ServerConfig,
  hasFolder: boolean,
): Retention {
  const kept = hasFolder && engine !== 'memory' ? retentionOf(data) : {};
  const chosen = (key: 'historyMs' | 'changesMs'): number =>
    store[key] === defaultRetention[key] ? Math.max(store[key], kept[key] ?? 0) : store[key];
  return { historyMs: chosen('historyMs'), changesMs: chosen('changesMs') };
}

/** Only the holder of the folder's lock may call this. It never throws, because a full disk must not prevent the start. */
export function keepRetention(folder: string, retention: Retention, log: Log): void {
  const path = join(folder, name);
  try {
    if (isDeepStrictEqual(retentionOf(folder), retentionOf(folder, retention))) return;
    const text = `${JSON.stringify(textsOf(retentionOf(folder, retention)))}\n`;
    writeFileSync(`${path}.partial`, text, { flush: true });
    renameSync(`${path}.partial`, path);
  } catch (error) {
    log.write('warn', 'the folder cannot keep its retention', { error: String(error) });
  }
}

/** The options that change what the database does, by names such as `retention.historyMs`. */
export function publishedOptions(options: FolderOptions): PublishedOptions {
  const { retention = {}, queryLimits = {}, historyBytesMax, rootKeys, rules } = options;
  return {
    ...textsOf(retention, 'retention.'),
    ...textsOf(queryLimits, queryLimitsPrefix),
    ...textsOf({
      historyBytesMax,
      rootKeys: rootKeys ? 'set' : undefined,
      rules: rules ? 'set' : undefined,
    }),
  };
}

/** Completes the options of a guest by the limits that its owner had published. */
export function withLimitsOf<Options extends FolderOptions>(
  published: PublishedOptions,
  own: Options,
): Options {
  const queryLimits = Object.entries(published)
    .filter(([option]) => option.startsWith(queryLimitsPrefix))
    .map(([option, text]) => [option.slice(queryLimitsPrefix.length), Number(text)] as const);
  const { historyBytesMax } = published;
  return {
    ...own,
    queryLimits: { ...Object.fromEntries(queryLimits), ...own.queryLimits },
    historyBytesMax: own.historyBytesMax ?? (historyBytesMax && Number(historyBytesMax)),
  };
}

/** Returns the name of an option that the owner had, and that the guest neither has nor can inherit. */
export function missingOption(published: PublishedOptions, own: FolderOptions): string | undefined {
  return (['rootKeys', 'rules'] as const).find((option) => option in published && !own[option]);
}

/** @throws CONFIG_INVALID if the folder's owner does not run it with the given options. */
export function mustSuitOwner(folder: string, options: FolderOptions): void {
  const file = readOwnerFile(folder);
  if (file?.options === undefined) return;
  for (const [option, wanted] of Object.entries(publishedOptions(options))) {
    const actual = file.options[option];
    if (actual === wanted) continue;
    const how =
      actual === undefined
        ? `without the option ${option}`
        : `with ${option} ${actual} instead of ${wanted}`;
    throw themisError('CONFIG_INVALID', {
      message: `process ${file.pid} has opened the folder ${folder} ${how}; close it there, and start this program first`,
    });
  }
}

/** Unlike a number in JSON, a text can be `Infinity`. */
function textsOf(values: object, prefix = ''): PublishedOptions {
  const given = Object.entries(values).filter(([, value]) => value !== undefined);
  return Object.fromEntries(given.map(([key, value]) => [prefix + key, String(value)]));
}
