import {
  type Entry,
  type HardState,
  LOCAL_APPEND_THREAD,
  LOCAL_APPLY_THREAD,
  type Message,
  MessageType,
  NONE,
  type Snapshot,
} from './contract/types.ts';

const NO_ENTRIES: readonly Entry[] = [];
const NO_MESSAGES: readonly Message[] = [];

/** A message under construction. It becomes read-only once it is sent. */
export type MessageDraft = { -readonly [Key in keyof Message]: Message[Key] };

/**
 * Creates a message with default values. All messages are created here, so that they share one V8 hidden
 * class. Hot paths then set the fields directly.
 */
export function blankMessage(type: MessageType, to: number): MessageDraft {
  return makeMessage(type, { to });
}

/** A message with everything not named left at its default. */
export function makeMessage(
  type: MessageType,
  fields: Partial<Omit<Message, 'type'>> = {},
): MessageDraft {
  return {
    type,
    to: fields.to ?? NONE,
    from: fields.from ?? NONE,
    term: fields.term ?? 0,
    logTerm: fields.logTerm ?? 0,
    index: fields.index ?? 0,
    entries: fields.entries ?? NO_ENTRIES,
    commit: fields.commit ?? 0,
    vote: fields.vote ?? NONE,
    snapshot: fields.snapshot,
    reject: fields.reject ?? false,
    rejectHint: fields.rejectHint ?? 0,
    context: fields.context,
    responses: fields.responses ?? NO_MESSAGES,
  };
}

/** Tells a leader that our log agrees with its own up to `index`. */
export function acknowledgement(to: number, index: number): MessageDraft {
  const message = blankMessage(MessageType.AppResp, to);
  message.index = index;
  return message;
}

/** Whether messages of this type are local and never cross the network. */
export function isLocalMessage(type: MessageType): boolean {
  switch (type) {
    case MessageType.Hup:
    case MessageType.Beat:
    case MessageType.Unreachable:
    case MessageType.SnapStatus:
    case MessageType.CheckQuorum:
    case MessageType.StorageAppend:
    case MessageType.StorageAppendResp:
    case MessageType.StorageApply:
    case MessageType.StorageApplyResp:
      return true;
    default:
      return false;
  }
}

/** Whether messages of this type are responses, which are accepted only from members. */
export function isResponseMessage(type: MessageType): boolean {
  switch (type) {
    case MessageType.AppResp:
    case MessageType.VoteResp:
    case MessageType.HeartbeatResp:
    case MessageType.Unreachable:
    case MessageType.ReadIndexResp:
    case MessageType.PreVoteResp:
    case MessageType.StorageAppendResp:
    case MessageType.StorageApplyResp:
      return true;
    default:
      return false;
  }
}

/** Whether messages of this type belong to an election. They carry the term being voted on. */
export function isVoteMessage(type: MessageType): boolean {
  switch (type) {
    case MessageType.Vote:
    case MessageType.VoteResp:
    case MessageType.PreVote:
    case MessageType.PreVoteResp:
      return true;
    default:
      return false;
  }
}

/** Whether messages of this type may be sent only after the sender's state is durable. */
export function isPromise(type: MessageType): boolean {
  switch (type) {
    case MessageType.AppResp:
    case MessageType.VoteResp:
    case MessageType.PreVoteResp:
      return true;
    default:
      return false;
  }
}

/** Whether the id denotes the host's append or apply loop instead of a node. */
export function isLocalTarget(id: number): boolean {
  return id === LOCAL_APPEND_THREAD || id === LOCAL_APPLY_THREAD;
}

/** Whether a snapshot is present. Index 0 denotes the empty snapshot. */
export function holdsSnapshot(snapshot: Snapshot | undefined): snapshot is Snapshot {
  return snapshot !== undefined && snapshot.metadata.index > 0;
}

export function isEmptyHardState({ term, vote, commit }: HardState): boolean {
  return term === 0 && vote === NONE && commit === 0;
}

export function isSameHardState(a: HardState, b: HardState): boolean {
  return a.term === b.term && a.vote === b.vote && a.commit === b.commit;
}
