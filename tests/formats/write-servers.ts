// `npm run fixtures:servers -- COMMIT NAME`: lets the build of a commit write a fixture. See README.md.
import assert from 'node:assert';
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buildOf, git } from './builds.ts';
import { fill } from './fill.ts';
import { serversFolder, type ServersFixture } from './fixture.ts';
import { layoutOf } from './layout.ts';

const [commit, name] = process.argv.slice(2);
assert(commit !== undefined && name !== undefined, 'give a commit, and a name for its fixture');
const stem = join(serversFolder, name);
assert(!existsSync(`${stem}.json`), `the fixture ${name} exists, and must not change`);

const build = buildOf(git('rev-parse', '--short=9', commit));
const scratch = mkdtempSync(join(tmpdir(), 'themis-fixture-'));
const stored = join(scratch, 'stored');
const filled = await fill(build, mkdtempSync(join(scratch, 'site-')), stored);
mkdirSync(serversFolder, { recursive: true });
execFileSync('tar', ['-czf', `${stem}.tar.gz`, ...readdirSync(stored)], { cwd: stored });
const fixture: ServersFixture = {
  committed: git('log', '-1', '--format=%cI', commit),
  ...filled,
  layout: await layoutOf(build, stored),
};
writeFileSync(`${stem}.json`, JSON.stringify(fixture));
execFileSync('prettier', ['--write', `${stem}.json`]);
rmSync(scratch, { recursive: true });
