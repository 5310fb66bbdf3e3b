import { expect, test } from 'vitest';
import { loadFailure } from './load-rocksdb.ts';

test.each([
  ['libatomic.so.1: cannot open shared object file: No such file or directory', 'libatomic1'],
  ["/lib64/libstdc++.so.6: version `GLIBCXX_3.4.30' not found", 'Debian 12'],
  ['Error loading shared library ld-linux-x86-64.so.2: No such file or directory', 'Alpine'],
  ["Cannot find module './rocksdb/freebsd-x64.node'", 'no binary'],
])('"%s" is reported with its remedy', (reason, remedy) => {
  const { message } = loadFailure(new Error('Cannot load addon', { cause: new Error(reason) }));
  expect(message).toContain(reason);
  expect(message).toContain(remedy);
});
