// `node scripts/crate-notices.mjs` (needs Cargo): writes the notices of the Rust crates within parquet-wasm. Its package does not
// list them, so this takes the crates whose source paths occur in the binary, and all that these depend on.
import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { crateNoticesPath, noticeText, readFilesIn } from './lib/notices.mjs';
import { root } from './lib/prepare.mjs';
import { toolsFolder } from './lib/tools.mjs';

const library = join(root, 'node_modules/parquet-wasm');
const project = join(toolsFolder, 'crate-notices');
const target = 'wasm32-unknown-unknown';
const cargo = (...args) =>
  execFileSync('cargo', args, { cwd: project, encoding: 'utf8', maxBuffer: Infinity });

const binary = readFileSync(join(library, 'node/parquet_wasm_bg.wasm'), 'latin1');
const named = [...binary.matchAll(/(?:crates\.io-\w+|rust\/deps)\/([\w-]+?)-(\d+\.\d+\.\d+)/g)].map(
  ([, name, version]) =>
    `${name} = { version = "=${version}", default-features = ${/^(brotli|futures)/.test(name)} }`,
);
// These wrappers leave no path in the binary.
const wrappers = ['async-stream', 'zstd'].map(
  (name) => `${name} = { version = "*", default-features = false }`,
);
mkdirSync(join(project, 'src'), { recursive: true });
writeFileSync(join(project, 'src/lib.rs'), '');
writeFileSync(
  join(project, 'Cargo.toml'),
  [
    '[package]',
    'name = "all"',
    'edition = "2021"',
    '[dependencies]',
    ...new Set(named),
    ...wrappers,
  ].join('\n'),
);

const linked = cargo(
  'tree',
  '--target',
  target,
  '--edges',
  'normal,no-proc-macro',
  '--prefix',
  'none',
);
const { packages } = JSON.parse(
  cargo('metadata', '--format-version', '1', '--filter-platform', target),
);

/** The crates under each text. Where a crate offers the Apache License, ThemisDB's own copy of it applies. */
const cratesByText = new Map();
for (const { name, version, license, authors, manifest_path } of packages) {
  if (!linked.includes(`\n${name} v${version}`)) continue;
  const folder = dirname(manifest_path);
  const isApache = license.includes('Apache-2.0') && !license.includes('AND');
  const texts = [
    ...(isApache
      ? ['Apache-2.0; see LICENSE.']
      : readFilesIn(folder, /^(licen[cs]e|copying)(?!.*apache)/i)),
    ...readFilesIn(folder, /^notice/i),
    ...(name === 'zstd-sys' ? readFilesIn(join(folder, 'zstd'), /^LICENSE$/) : []),
  ];
  const text =
    texts.join('\n\n') ||
    `By ${authors.join(', ')}. It has no licence file; see https://spdx.org/licenses/${license}.html`;
  cratesByText.set(text, new Set(cratesByText.get(text)).add(`${name} (${license})`));
}
const { version } = JSON.parse(readFileSync(join(library, 'package.json'), 'utf8'));
writeFileSync(
  crateNoticesPath(version),
  [...cratesByText]
    .map(([text, crates]) =>
      noticeText(['Compiled into parquet-wasm:', ...crates].join('\n'), text),
    )
    .join(''),
);
