import { byEffort } from '@themisdb/testing/effort';
import { test } from 'vitest';
import { checkScript, scriptFiles } from './testing/scripts.ts';

for (const file of scriptFiles)
  // Cost estimates depend on the number of shards, so the plans may differ too.
  for (const shards of file.startsWith('query/') ? byEffort([1], [1, 5]) : [1])
    test(`script ${file} on ${shards} shards`, () => checkScript(file, shards));
