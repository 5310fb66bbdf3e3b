// Generates the licence notices of a bundle from the paths of its modules.
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

export const noticesFile = 'THIRD-PARTY-NOTICES.txt';

const permissive =
  /^(0BSD|Apache-2\.0|BlueOak-1\.0\.0|BSD-[23]-Clause|CC0-1\.0|ISC|MIT|Unlicense)$/;

/** Throws if a library has a licence that nobody has reviewed for bundling. */
export function noticesOf(modulePaths) {
  const folders = [...modulePaths].flatMap(
    (path) =>
      /^[^\0]*\/node_modules\/(@[^/]+\/)?[^./][^/]*(?=\/)/.exec(path.replaceAll('\\', '/'))?.[0] ??
      [],
  );
  const notices = new Set([...new Set(folders)].map(noticeOf));
  return [...notices].sort((a, b) => a.localeCompare(b, 'en')).join('');
}

function noticeOf(folder) {
  const {
    name,
    version,
    license = 'none',
    author,
  } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'));
  const terms = license.replaceAll(/[()]/g, '').split(/ (?:AND|OR) /);
  if (!terms.every((each) => permissive.test(each)))
    throw new Error(`review the licence of ${name} (${license}), and add it to notices.mjs`);
  const texts = readFilesIn(folder, /^(licen[cs]e|copying|notice|thirdpartynotices)/i);
  if (texts.length === 0) {
    const links = terms.map((each) => `https://spdx.org/licenses/${each}.html`).join(' and ');
    texts.push(
      `By ${author?.name ?? author ?? 'its authors'}. It has no licence file; see ${links}`,
    );
  }
  const notice = noticeText(`${name} ${version} (${license})`, texts.join('\n\n'));
  if (name !== 'parquet-wasm') return notice;
  if (!existsSync(crateNoticesPath(version)))
    throw new Error(`run scripts/crate-notices.mjs for ${name} ${version}`);
  return notice + readFileSync(crateNoticesPath(version), 'utf8');
}

export function crateNoticesPath(version) {
  return join(import.meta.dirname, `parquet-wasm-${version}.txt`);
}

export function noticeText(title, text) {
  return `${'='.repeat(80)}\n${title}\n\n${text}\n\n`;
}

export function readFilesIn(folder, pattern) {
  return readdirSync(folder)
    .filter((file) => pattern.test(file))
    .map((file) => readFileSync(join(folder, file), 'utf8').trim());
}
