import { readFileSync, writeFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import makeWabt from 'wabt';

// Set UPDATE_KERNEL=1 to regenerate kernel-code.ts.
test('kernel-code.ts matches kernel.wat', async () => {
  const wabt = await makeWabt();
  const text = readFileSync(new URL('kernel.wat', import.meta.url), 'utf8');
  const { buffer } = wabt.parseWat('kernel.wat', text, { simd: true }).toBinary({});
  const code = `/** \`kernel.wat\` as WebAssembly, in base64. */
export const kernelCode =
  '${Buffer.from(buffer).toString('base64')}';
`;
  const url = new URL('kernel-code.ts', import.meta.url);
  if (process.env['UPDATE_KERNEL'] === '1') writeFileSync(url, code);
  const hint = 'regenerate it: UPDATE_KERNEL=1 npx vitest run packages/models/src/vector/kernel';
  expect(readFileSync(url, 'utf8'), hint).toBe(code);
});
