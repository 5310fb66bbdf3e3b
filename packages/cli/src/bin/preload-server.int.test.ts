import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { isCommandBuilt } from '../testing/processes.ts';

const script = `
  import { createRequire } from 'node:module';
  const { preloadServer } = await import(new URL('bin/preload-server.js', process.argv[1]));
  await preloadServer();
  await import(new URL('commands/start.js', process.argv[1]));
  console.log([...Object.keys(createRequire(process.argv[1]).cache), ...process.moduleLoadList].join('\\n'));
`;

test.skipIf(!isCommandBuilt())('a start loads no large library that it does not need', async () => {
  const dist = new URL('../../dist/', import.meta.url).href;
  const flags = ['--input-type=module', '--eval', script, dist];
  const { stdout } = await promisify(execFile)(process.execPath, flags);
  expect(stdout).toContain('rocksdb-native');
  expect(stdout.match(/\b(yaml|undici)\b/g)).toBeNull();
});
