import { expect, test, vi } from 'vitest';
import { MajorityRecovery, type MajorityRecoveryDeps } from './majority-recovery.ts';

test('a voter is overruled as empty only if its own node says so', async () => {
  const replica = { forceQuorum: vi.fn(), status: () => ({ members: [] }) };
  const reportAt = (node: number) => Promise.resolve({ emptyShards: node === 2 ? [1] : [] });
  const recovery = new MajorityRecovery({
    nodes: { nodeId: 1, ids: [], reportAt },
    data: { shards: new Map([[1, replica]]) },
  } as unknown as MajorityRecoveryDeps);
  const force = (empty: number[]) =>
    recovery.perform({ type: 'force', lost: [], proof: '', shard: 1, empty });
  await expect(force([2, 3])).rejects.toThrow('node 3 still has its replica');
  expect(replica.forceQuorum).not.toHaveBeenCalled();
  await force([2]);
  expect(replica.forceQuorum).toHaveBeenCalledWith(expect.objectContaining({ emptyNodes: [2] }));
});
