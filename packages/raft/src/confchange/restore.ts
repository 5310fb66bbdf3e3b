import type { ProgressTracker } from '../tracker/tracker.ts';
import { type ConfChangeSingle, ConfChangeType, type ConfState } from '../contract/types.ts';
import { Changer, type ChangeResult } from './changer.ts';

/**
 * Restores a stored membership into an empty tracker by replaying equivalent changes, so that only
 * `Changer` needs to know the validity rules. All members are first probed at `lastIndex`. Returns the
 * reason if the membership is invalid.
 */
export function restoreMembership(
  tracker: ProgressTracker,
  state: ConfState,
  lastIndex: number,
): string | undefined {
  for (const change of stepsTo(state)) {
    const result = change(new Changer(tracker, lastIndex));
    if (!result.ok) return result.reason;
    tracker.reconfigure(result.membership.config, result.membership.progress);
  }
  return undefined;
}

type Step = (changer: Changer) => ChangeResult;

/**
 * Returns the changes that recreate a membership. For a joint configuration, they first add the outgoing
 * voters, and then enter the joint state with a change that removes all of them from the incoming half. That
 * change also adds the incoming voters and the learners. Removing first makes the order of these additions
 * irrelevant.
 */
function stepsTo(state: ConfState): Step[] {
  const incoming = [
    ...singles(ConfChangeType.RemoveNode, state.votersOutgoing),
    ...singles(ConfChangeType.AddNode, state.voters),
    ...singles(ConfChangeType.AddLearnerNode, state.learners),
    ...singles(ConfChangeType.AddLearnerNode, state.learnersNext),
  ];
  const oneByOne = (changes: readonly ConfChangeSingle[]): Step[] =>
    changes.map((change) => (changer) => changer.simple([change]));
  if (state.votersOutgoing.length === 0) return oneByOne(incoming);
  const outgoing = singles(ConfChangeType.AddNode, state.votersOutgoing);
  return [...oneByOne(outgoing), (changer) => changer.enterJoint(state.autoLeave, incoming)];
}

function singles(type: ConfChangeType, ids: readonly number[]): ConfChangeSingle[] {
  return ids.map((nodeId) => ({ type, nodeId }));
}
