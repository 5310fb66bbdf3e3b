// `npm run screenshots`: the browser tests, with a picture of every page and state that they judge.
import { join } from 'node:path';
import { root } from './lib/prepare.mjs';

process.env.PICTURES ??= join(root, 'screenshots');
console.error(`The pictures go to ${process.env.PICTURES}`);
process.argv.splice(2, 0, 'browser', '--exclude', '**/tasks.int.test.ts');
await import('./test-suite.mjs');
