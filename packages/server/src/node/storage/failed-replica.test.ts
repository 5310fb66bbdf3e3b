import { tmpdir } from 'node:os';
import { expect, test } from 'vitest';
import { silentLog } from '@themisdb/base';
import type { Replica, ReplicaStatus } from '@themisdb/replication';
import { makeNodeEnv } from '../../env/index.ts';
import { endWhenReplicaFails } from './failed-replica.ts';

const env = makeNodeEnv({ dataRoot: tmpdir(), log: silentLog });
const statusOf = (role: string): ReplicaStatus => ({ role, failure: 'why' }) as ReplicaStatus;

test.each([true, false])(
  'a stopped replica is reported once, even if it stopped before the listener was added: %s',
  async (stoppedBefore) => {
    let status = statusOf(stoppedBefore ? 'failed' : 'follower');
    const listeners: ((status: ReplicaStatus) => void)[] = [];
    const replica = {
      status: () => status,
      onRoleChange: (listener: (status: ReplicaStatus) => void) => listeners.push(listener),
    } as unknown as Replica;
    const reported: string[] = [];
    const ended = new Promise<void>((resolve) => {
      endWhenReplicaFails([replica], env, ({ role }) => {
        reported.push(role);
        resolve();
      });
    });
    if (!stoppedBefore) for (const listener of listeners) listener(status);
    expect(reported).toEqual([]);
    status = statusOf('failed');
    if (!stoppedBefore) for (const listener of listeners) listener(status);
    await ended;
    for (const listener of listeners) listener(status);
    await new Promise((resolve) => setImmediate(resolve));
    expect(reported).toEqual(['failed']);
  },
);
