import { expect, test } from 'vitest';
import { files, isTest, read } from './workspace.ts';

/** The folders whose state all requests share. A bug in them ends the process, and elsewhere only its request. */
const sharedFolders = Object.entries({
  raft: [''],
  wal: [''],
  replication: [''],
  'kv-rocksdb': [''],
  kv: ['/buffer', '/cache', '/layers', '/memory'],
  storage: ['/log', '/participant', '/mvcc', '/watch', '/index/memory', '/index/segments'],
  coordinator: ['/commit', '/transaction/commit'],
  cluster: ['/leadership', '/manager'],
  models: ['/text/index'],
}).flatMap(([name, folders]) => folders.map((folder) => `packages/${name}/src${folder}`));

test('shared state imports assert from @themisdb/base/shared-state', () => {
  const lenient = sharedFolders
    .flatMap((folder) => files(folder, (name) => name.endsWith('.ts')))
    .filter(
      (path) =>
        !isTest(path) &&
        !path.includes('/testing/') &&
        /import \{[^}]*\bassert\b[^}]*\} from '@themisdb\/base'/.test(read(path)),
    );
  expect(lenient).toEqual([]);
});
