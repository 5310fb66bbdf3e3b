import { createRequire } from 'node:module';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { run } from '../../harness/programs.ts';
import type { Result, Workload } from '../../harness/workload.ts';

const peer = '@electric-sql/pglite';
const peerVersion = '0.6.4';

export const testSuite: Workload = {
  name: 'test-suite',
  title: 'an embedded database in tests, beside PGlite: the first query, fresh copies, and memory',
  defaults: { rows: 200 },
  async *run({ folder, command, rows: tests }) {
    await run('npm', 'install', '--ignore-scripts', '--prefix', folder, `${peer}@${peerVersion}`);
    const program = fileURLToPath(new URL('test-suite-process.js', import.meta.url));
    const libraries = {
      ThemisDB: createRequire(command).resolve('themisdb'),
      PGlite: join(folder, 'node_modules', peer, 'dist/index.js'),
    };
    for (const [system, library] of Object.entries(libraries))
      for (const count of [0, tests]) {
        const stdout = await run(
          process.execPath,
          program,
          library,
          join(folder, `${system}.image`),
          count,
        );
        for (const result of JSON.parse(stdout) as Omit<Result, 'system'>[])
          yield { system, ...result };
      }
  },
};
