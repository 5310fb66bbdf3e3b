import {
  type AnyConfChange,
  type ConfChange,
  ConfChangeTransition,
  type ConfChangeV2,
} from '../contract/types.ts';

export function isConfChangeV2(change: AnyConfChange): change is ConfChangeV2 {
  return 'changes' in change;
}

export function asConfChangeV2(change: ConfChange | ConfChangeV2): ConfChangeV2 {
  if (isConfChangeV2(change)) return change;
  const { type, nodeId, context } = change;
  return { changes: [{ type, nodeId }], context };
}

/**
 * The effect of a change on the configuration. `simple` changes at most one voter. `enter` starts a joint
 * configuration, which the leader leaves automatically if `autoLeave` is set. `leave` ends it.
 */
export type ConfChangeKind =
  | { readonly kind: 'simple' }
  | { readonly kind: 'enter'; readonly autoLeave: boolean }
  | { readonly kind: 'leave' };

/**
 * Classifies a change. A change with several steps always uses a joint configuration, because whether it
 * needs one would depend on the configuration to which it is applied.
 */
export function confChangeKind(change: ConfChangeV2): ConfChangeKind {
  const transition = change.transition ?? ConfChangeTransition.Auto;
  if (transition === ConfChangeTransition.Auto && change.changes.length <= 1) {
    return { kind: change.changes.length === 0 ? 'leave' : 'simple' };
  }
  return { kind: 'enter', autoLeave: transition !== ConfChangeTransition.JointExplicit };
}
