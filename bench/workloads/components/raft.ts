import { execFileSync } from 'node:child_process';
import { hasGo } from '@themisdb/testing/go';
import { type Figure, measureCore } from './raft-measure.ts';
import { benchPath } from '../../harness/paths.ts';
import type { Workload } from '../../harness/workload.ts';

/** Three nodes run in one thread, with in-memory storage and entries of 256 bytes. */
export const raft: Workload = {
  name: 'raft',
  title: "the Raft core beside etcd's library, per second of CPU time (the library needs Go)",
  isInProcess: true,
  async *run() {
    for (const [system, measure] of Object.entries({ ThemisDB: measureCore, etcd: measureLibrary }))
      for (const { name, perSecond } of measure())
        yield { system, what: name, value: perSecond, unit: 'events/s' };
  },
};

function measureLibrary(): Figure[] {
  if (!hasGo()) return [];
  const cwd = benchPath('peers/etcd-raft');
  return JSON.parse(execFileSync('go', ['run', '.'], { cwd, encoding: 'utf8' })) as Figure[];
}
