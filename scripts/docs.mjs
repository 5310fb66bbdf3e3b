// `npm run docs`: builds the documentation site, which the server then serves at /docs/.
import { buildDocs, checkNode } from './lib/prepare.mjs';

checkNode();
buildDocs();
console.error('The server now serves the documentation at /docs/.');
