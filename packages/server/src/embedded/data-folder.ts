import { readdir } from 'node:fs/promises';
import { resolve } from 'node:path';
import { themisError } from '@themisdb/protocol';

/** What a new volume, a repository or an interrupted first start can leave in a folder. */
const harmless = /^(\.gitkeep|\.gitignore|\.DS_Store|lost\+found|state|certs)$/;
/** A folder with all entries of one list is ours. Opening it reports any damage. */
const signatures = [
  ['log', 'state'],
  ['format-version'],
  ['log', 'version.json'],
  ['state', 'version.json'],
  ['restore-incomplete'],
];

/** A mistyped path must not mix a database with other files. @throws CONFIG_INVALID */
export async function mustBeDataFolder(path: string): Promise<void> {
  // Opening creates a missing folder, and explains an unusable one.
  const names = await readdir(path).catch((): string[] => []);
  if (signatures.some((all) => all.every((name) => names.includes(name)))) return;
  const foreign = names.find((name) => !harmless.test(name));
  if (foreign === undefined) return;
  throw themisError('CONFIG_INVALID', {
    message: `${resolve(path)} holds no database, but other files, such as ${JSON.stringify(foreign)}; give open() a new or empty folder`,
  });
}
