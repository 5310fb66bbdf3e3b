import {
  closeSync,
  existsSync,
  fstatSync,
  linkSync,
  mkdtempSync,
  openSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { GradualRemoval } from './gradual-removal.ts';

test('a file loses its name at once and its space later, and a hard link keeps its content', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'themis-removal-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const [path, link] = [join(folder, 'file'), join(folder, 'link')];
  const removal = new GradualRemoval(() => Promise.resolve(Infinity));
  writeFileSync(path, new Uint8Array(6e6));
  linkSync(path, link);
  await removal.tryRemove(path);
  expect(existsSync(path)).toBe(false);
  await removal.settled();
  expect(statSync(link).size).toBe(6e6);

  const observer = openSync(link, 'r');
  await removal.tryRemove(link);
  await removal.settled();
  expect(fstatSync(observer).size).toBe(0);
  closeSync(observer);
});
