// Builds the documentation site from docs/ with Rspress. Run it through `npm run docs`.
import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { cpSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { basename, join, posix } from 'node:path';
import { fileURLToPath } from 'node:url';

const here = fileURLToPath(new URL('.', import.meta.url));
const docs = join(here, '../../docs');
const [, , out] = process.argv;
const pages = join(here, 'dist/pages');

const description = "PostgreSQL's SQL from an npm package, with queries that stay up to date.";

const filesIn = (folder, extension) =>
  readdirSync(folder, { recursive: true })
    .filter((name) => name.endsWith(extension))
    .map((name) => name.replaceAll('\\', '/'));
const edit = (path, change) => writeFileSync(path, change(readFileSync(path, 'utf8')));

/** The pages for contributors stay in the repository. */
const forContributors = ['internals', 'dependencies.md'];
const isOnSite = (path) =>
  path.startsWith('docs/') && !forContributors.includes(path.split('/')[1]);

/** A link that leaves the site becomes the path of its target in the repository. */
function withSiteLinks(text, page) {
  return text.replaceAll(
    /\[([^[\]]+)\]\((?!https?:|mailto:|#)([^)#\s]+)(#[^)\s]*)?\)/g,
    (link, label, target) => {
      const path = posix.join('docs', posix.dirname(page), target);
      // The playground is no page of the generator, whose router must not handle the link.
      if (path === 'apps/playground/README.md')
        return `<a href="/docs/playground/" target="_blank">${label}</a>`;
      if (path === 'docs/README.md') return `[${label}](/)`;
      // The generator would take an image path without `./` for the name of a package.
      if (isOnSite(path)) return link.replace(/\]\((?!\.)/, '](./');
      return label.includes(posix.basename(path)) ? `\`${path}\`` : `${label} (\`${path}\`)`;
    },
  );
}

/** In Markdown, the AQL form of an example is folded below the SQL and its result. Here, each gets a tab. */
function withTabs(text) {
  const example =
    /(```sql\n[^`]*```\n\n```txt\n[^`]*```\n)\n<details><summary>AQL<\/summary>\n([^]*?)<\/details>/g;
  const tabs =
    '<Tabs groupId="language">\n<Tab label="SQL">\n\n$1\n</Tab>\n<Tab label="AQL">\n$2</Tab>\n</Tabs>';
  return `import { Tab, Tabs } from '@rspress/core/theme';\n\n${text.replaceAll(example, tabs)}`;
}

/** The sidebar has the sections and the order of docs/README.md. */
function sidebarOf(index) {
  const itemOf = (page) => ({
    text: /^# (.+)/.exec(readFileSync(join(docs, page), 'utf8'))[1].replaceAll('`', ''),
    link: `/${page.replace(/\.md$/, '')}`,
  });
  const itemsOf = (text) =>
    [...new Set(text.match(/(?<=\]\()\w[\w/-]*\.md(?=\))/g))]
      .filter((page) => isOnSite(`docs/${page}`))
      .map(itemOf);
  const [, ...sections] = index.split(/^## /m);
  return [
    ...['install.md', 'playground.md', 'status.md', 'comparison.md'].map(itemOf),
    ...sections.map((text) => ({
      text: text.split('\n')[0],
      items: itemsOf(text),
      collapsed: false,
    })),
  ];
}

/** Publishes the pages as Markdown too, with an index in the format of https://llmstxt.org. */
function writeForLanguageModels(sidebar) {
  for (const page of filesIn(docs, '.md').filter((page) => isOnSite(`docs/${page}`)))
    cpSync(join(docs, page), join(out, page));
  const sections = [
    { text: 'Overview', items: sidebar.filter(({ link }) => link !== undefined) },
    ...sidebar.filter(({ items }) => items !== undefined),
  ].map(({ text, items }) => {
    const links = items.map((item) => `- [${item.text}](/docs${item.link}.md)\n`);
    return `## ${text}\n\n${links.join('')}`;
  });
  writeFileSync(join(out, 'llms.txt'), `# ThemisDB\n\n> ${description}\n\n${sections.join('\n')}`);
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
cpSync(docs, pages, {
  recursive: true,
  filter: (path) => !forContributors.includes(basename(path)),
});
for (const page of filesIn(pages, '.md'))
  edit(join(pages, page), (text) => withSiteLinks(text, page));
for (const path of filesIn(pages, '.md').map((page) => join(pages, page))) {
  if (!readFileSync(path, 'utf8').includes('<summary>AQL</summary>')) continue;
  edit(path, withTabs);
  renameSync(path, `${path}x`);
}
cpSync(join(here, '../../apps/admin/public/icon.svg'), join(pages, 'public/icon.svg'));
renameSync(join(pages, 'README.md'), join(pages, 'index.md'));
const sidebar = sidebarOf(readFileSync(join(docs, 'README.md'), 'utf8'));
const config = {
  root: pages,
  outDir: out,
  base: '/docs/',
  llms: false,
  title: 'ThemisDB',
  description,
  globalStyles: join(here, 'site.css'),
  search: { searchHooks: join(here, 'search-hooks.mjs') },
  icon: '/icon.svg',
  logo: '/icon.svg',
  logoText: 'ThemisDB',
  head: ['<script type="module" src="/docs/playground/run-buttons.js"></script>'],
  // Rspress knows only the anchors of headings. packages/tidy checks all anchors.
  markdown: {
    defaultWrapCode: true,
    link: { checkAnchors: false },
    shiki: { fallbackLanguage: 'text' },
  },
  themeConfig: { sidebar: { '/': sidebar } },
  builderConfig: { output: { cleanDistPath: false }, performance: { printFileSize: false } },
};
const configFile = join(here, 'dist/rspress.config.mjs');
writeFileSync(
  configFile,
  `import { notices } from '../notices.mjs';
import { runButtons } from '../run-buttons.mjs';
const config = ${JSON.stringify(config)};
config.markdown.remarkPlugins = [runButtons];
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
writeForLanguageModels(sidebar);
