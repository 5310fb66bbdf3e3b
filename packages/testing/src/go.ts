import { spawnSync } from 'node:child_process';

/** Whether Go is installed, which the comparisons with etcd's Raft need. */
export function hasGo(): boolean {
  return spawnSync('go', ['version'], { stdio: 'ignore' }).status === 0;
}
