// Builds the documentation site from docs/ with Rspress. Run it through `npm run docs`.
import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { cpSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join, posix } from 'node:path';
import { fileURLToPath } from 'node:url';

const here = fileURLToPath(new URL('.', import.meta.url));
const docs = join(here, '../../docs');
const out = join(here, '../../packages/server/site');
const pages = join(here, 'dist/pages');

const filesIn = (folder, extension) =>
  readdirSync(folder, { recursive: true })
    .filter((name) => name.endsWith(extension))
    .map((name) => name.replaceAll('\\', '/'));
const edit = (path, change) => writeFileSync(path, change(readFileSync(path, 'utf8')));

/** The site has no source code, so a link that leaves docs/ becomes the path of its target in the repository. */
function withSiteLinks(text, page) {
  return text.replaceAll(
    /\[([^[\]]+)\]\((?!https?:|mailto:|#)([^)#\s]+)(#[^)\s]*)?\)/g,
    (link, label, target) => {
      const path = posix.join('docs', posix.dirname(page), target);
      if (path === 'docs/README.md') return `[${label}](/)`;
      // The generator would take an image path without `./` for the name of a package.
      if (path.startsWith('docs/')) return link.replace(/\]\((?!\.)/, '](./');
      return label.includes(posix.basename(path)) ? `\`${path}\`` : `${label} (\`${path}\`)`;
    },
  );
}

/** The sidebar has the sections and the order of docs/README.md. */
function sidebarOf(index) {
  const itemOf = (page) => ({
    text: /^# (.+)/.exec(readFileSync(join(pages, page), 'utf8'))[1].replaceAll('`', ''),
    link: `/${page.replace(/\.md$/, '')}`,
  });
  const itemsOf = (text) => [...new Set(text.match(/(?<=\]\()\w[\w/-]*\.md(?=\))/g))].map(itemOf);
  const [introduction, ...sections] = index.split(/^## /m);
  return [
    ...itemsOf(introduction),
    ...sections.map((text) => ({
      text: text.split('\n')[0],
      items: itemsOf(text),
      collapsed: false,
    })),
  ];
}

/** The server's content security policy forbids inline scripts, because the console has the same origin. */
function withoutInlineScripts(html) {
  return html.replaceAll(/<script([^>]*)>([^]+?)<\/script>/g, (element, attributes, code) => {
    if (/\bsrc=|json/.test(attributes)) return element;
    const name = `static/js/inline.${createHash('sha256').update(code).digest('hex').slice(0, 12)}.js`;
    writeFileSync(join(out, name), code);
    return `<script${attributes} src="/docs/${name}"></script>`;
  });
}

for (const folder of [join(here, 'dist'), out]) rmSync(folder, { recursive: true, force: true });
cpSync(docs, pages, { recursive: true });
for (const page of filesIn(pages, '.md'))
  edit(join(pages, page), (text) => withSiteLinks(text, page));
renameSync(join(pages, 'README.md'), join(pages, 'index.md'));
const config = {
  root: pages,
  outDir: out,
  base: '/docs/',
  llms: false,
  title: 'ThemisDB',
  description: 'The documentation of ThemisDB',
  // Rspress knows only the anchors of headings. packages/tidy checks all anchors.
  markdown: { link: { checkAnchors: false }, shiki: { fallbackLanguage: 'text' } },
  themeConfig: { sidebar: { '/': sidebarOf(readFileSync(join(pages, 'index.md'), 'utf8')) } },
  builderConfig: { output: { cleanDistPath: false }, performance: { printFileSize: false } },
};
const configFile = join(here, 'dist/rspress.config.mjs');
writeFileSync(
  configFile,
  `import { notices } from '../notices.mjs';
const config = ${JSON.stringify(config)};
config.builderConfig.plugins = [notices];
export default config;\n`,
);
const rspress = join(here, 'node_modules/@rspress/core/bin/rspress.js');
const { status } = spawnSync(process.execPath, [rspress, 'build', '--config', configFile], {
  cwd: here,
  stdio: 'inherit',
});
if (status !== 0) process.exit(status ?? 1);
for (const page of filesIn(out, '.html')) edit(join(out, page), withoutInlineScripts);
