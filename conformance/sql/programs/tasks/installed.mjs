import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';

const folder = `${process.env.PROGRAMS}/node/node_modules/`;

export const load = createRequire(folder);
export const url = process.env.DATABASE_URL;

/** Loads the program under test, and prints its version. */
export function program(name) {
  console.log(JSON.parse(readFileSync(`${folder}${name}/package.json`, 'utf8')).version);
  return load(name);
}
