// Fails if a format changes without a new version, or if a fixture changes. Every run of CI includes it.
import { needs } from '@themisdb/testing/needs';
import { expect, test } from 'vitest';
import { fixtureCommit, git, hasHistory, releasedCommit, root } from './builds.ts';
import { copyStored, store } from './fill.ts';
import { layoutOf, namesInSources, versionsOf, type Layout } from './layout.ts';
import { newSite, serversFixtures } from './servers-fixture.ts';

/**
 * What this build stores and the last fixture lacks. Each entry needs a version above that fixture's, and a migration if
 * earlier data lacks it (docs/internals/releasing.md). The next fixture empties the list.
 */
const added: readonly (Partial<Layout['versions']> & { readonly part: string })[] = [];

const last = serversFixtures.at(-1)!.layout;

function unannounced(now: Layout, before: readonly string[]): string[] {
  const isAnnounced = (part: string): boolean =>
    (['cluster', 'data', 'log'] as const).some((kind) => {
      const version = added.find((each) => each.part === part)?.[kind] ?? 0;
      return version > last.versions[kind] && version <= now.versions[kind];
    });
  return now.parts.filter((part) => !before.includes(part) && !isAnnounced(part));
}

test('a new folder has the files and the kinds of keys of the last fixture', async () => {
  const [site, copy] = [await newSite(), await newSite()];
  await store(root, site, false);
  copyStored(site.folder, copy.folder);
  const now = await layoutOf(root, copy.folder);
  expect(unannounced(now, last.parts)).toEqual([]);
  const expected = added.map(({ part }) => part).filter((part) => !part.startsWith('name '));
  expect(now.parts).toEqual(expect.arrayContaining(expected));
});

test(
  "the files that only some folders have keep the names of the last fixture's build",
  needs("the repository's history", hasHistory),
  async () => {
    const now = { versions: await versionsOf(root), parts: namesInSources() };
    expect(unannounced(now, namesInSources(fixtureCommit))).toEqual([]);
  },
);

test('fixtures are only added', needs("the repository's history", hasHistory), () => {
  const changes = ['--name-status', '--no-renames', '--diff-filter=a'];
  const paths = ['--', 'tests/formats/releases', 'packages/storage/src/format/testdata/format-*'];
  expect(git('log', '--format=', ...changes, `${releasedCommit}..HEAD`, ...paths)).toBe('');
  expect(git('diff', ...changes, 'HEAD', ...paths)).toBe('');
});
