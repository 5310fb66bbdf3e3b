import { votersOnly } from '../contract/conf-state.ts';
import { writeSnapshotFile } from './incoming-snapshot.ts';
import { finishInstall, retryWhileDiskIsFull } from './install.ts';
import { encodeMembership } from '../log/membership.ts';

/**
 * Deletes the state and log of a replica that its group has removed. The replica is left with an empty
 * membership. If it fell back to the initial membership, several removed replicas could take themselves for
 * the initial voters and elect a leader. Its id stays retired; see `ReplicaState.isDiscarded`.
 *
 * The deletion installs an empty snapshot, so it resumes at the next start after a crash.
 */
export async function discardState(
  deps: Parameters<typeof finishInstall>[0] & {
    /** The id that the next new replica of the group gets. */
    readonly nextReplica: number;
  },
): Promise<void> {
  const { env, log, machine, shard, nextReplica } = deps;
  const emptyMembership = {
    confState: votersOnly([]),
    nodes: new Map<number, number>(),
    nextReplica,
  };
  const place = { index: 0, term: 0, confState: emptyMembership.confState };
  const entries = machine.emptyState(encodeMembership(emptyMembership));
  const file = await retryWhileDiskIsFull(deps, () =>
    writeSnapshotFile(env, shard, { head: { id: 'nothing', ...place }, entries }),
  );
  await log.saveState({ installing: { ...place, file }, changedAt: 0, isDiscarded: true });
  await finishInstall(deps);
}
