import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';

const script = `
  import { cachedDataVersionTag } from 'node:v8';
  const { loadPrecompiledParser } = await import(process.argv[1]);
  const before = cachedDataVersionTag();
  await loadPrecompiledParser();
  console.log(cachedDataVersionTag() === before ? 'unchanged' : 'changed');
`;

test.each([[[]], [['--no-wasm-tier-up']]])(
  'loading the parser leaves the flags %j of the program unchanged',
  async (flags) => {
    const module = new URL('../../dist/env/sql-parser-code.js', import.meta.url).href;
    const all = [...flags, '--input-type=module', '--eval', script, module];
    expect((await promisify(execFile)(process.execPath, all)).stdout).toBe('unchanged\n');
  },
);
