// `npm run screenshots`: runs the browser tests and saves a screenshot of every page and state they
// inspect.
import { join } from 'node:path';
import { root } from './lib/prepare.mjs';

process.env.PICTURES ??= join(root, 'screenshots');
console.error(`The pictures go to ${process.env.PICTURES}`);
process.argv.splice(2, 0, 'browser', '--effort', 'full', '--exclude', '**/tasks.int.test.ts');
await import('./test.mjs');
