import { utf8Decode, utf8Encode, ByteReader, ByteWriter, ShortBytes } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import type { ConfState } from '@themisdb/raft';
import { decodeConfState, encodeConfState } from '../contract/conf-state.ts';

/**
 * A replica's persistent state apart from its entries. Each record holds the full state, and the latest
 * one wins.
 */
export interface ReplicaState {
  /** The node that owns this log. */
  readonly nodeId: number;
  /** The replica's id in its group, or 0 until a group adds it. */
  readonly replicaId: number;
  /**
   * A random number chosen when the log is created. It distinguishes this replica from one with the same
   * id and a new disk.
   */
  readonly incarnation: number;
  readonly term: number;
  readonly vote: number;
  /**
   * Set once the group has removed `replicaId` and its log is deleted. It must then never vote or acknowledge again:
   * with an empty log it would vote for anyone, also for a member that has missed the removal and later commits.
   */
  readonly isDiscarded: boolean;
  /** A snapshot installation in progress, which must be finished first at startup. */
  readonly installing: PendingInstall | undefined;
  /**
   * A log index that is known to be committed, and is at or above the last applied membership change. A power
   * failure can roll the engine back to before that change. This index lets the replica reapply the change at
   * startup, instead of acting on an obsolete membership. If the WAL has no entries, it is the end of the log.
   */
  readonly changedAt: number;
  /** The replicas this one has heard from, by id. */
  readonly peers: ReadonlyMap<number, KnownPeer>;
}

export interface KnownPeer {
  readonly nodeId: number;
  /** The peer's disk identity (see `ReplicaState.incarnation`), as given in its first message. */
  readonly incarnation: number;
}

export interface PendingInstall {
  readonly index: number;
  readonly term: number;
  readonly confState: ConfState;
  /** The path of the complete snapshot file. */
  readonly file: string;
}

const currentFormat = 2;
const flag = { installing: 1, discarded: 2 } as const;

/**
 * `[format u8][node][replica][incarnation][term][vote][count][replica, node, incarnation]...[flags u8]
 * [the installation, if flagged][changed at]`, integers as varints.
 */
export function encodeState(state: ReplicaState): Uint8Array {
  const out = new ByteWriter(96);
  out.u8(currentFormat);
  const { nodeId, replicaId, incarnation, term, vote, peers, installing } = state;
  for (const value of [nodeId, replicaId, incarnation, term, vote, peers.size]) out.varint(value);
  for (const [id, peer] of peers)
    for (const value of [id, peer.nodeId, peer.incarnation]) out.varint(value);
  out.u8((installing ? flag.installing : 0) | (state.isDiscarded ? flag.discarded : 0));
  if (installing !== undefined) {
    out.varint(installing.index);
    out.varint(installing.term);
    out.sized(encodeConfState(installing.confState));
    out.sized(utf8Encode(installing.file));
  }
  out.varint(state.changedAt);
  return out.subarray();
}

/** @throws LOG_CORRUPT if the record is truncated, FORMAT_UNKNOWN if the format is not supported. */
export function decodeState(bytes: Uint8Array): ReplicaState {
  try {
    return readState(new ByteReader(bytes));
  } catch (error) {
    if (!(error instanceof ShortBytes)) throw error;
    throw themisError('LOG_CORRUPT', { message: 'the state of the replica is truncated' });
  }
}

function readState(reader: ByteReader): ReplicaState {
  const format = reader.u8();
  if (format !== currentFormat)
    throw themisError('FORMAT_UNKNOWN', {
      message: `the replica's state has format ${format}; ${currentFormat} is known`,
    });
  const nodeId = reader.varint();
  const replicaId = reader.varint();
  const [incarnation, term, vote] = [reader.varint(), reader.varint(), reader.varint()];
  const peers = new Map<number, KnownPeer>();
  for (let left = reader.varint(); left > 0; left--) {
    const id = reader.varint();
    const node = reader.varint();
    peers.set(id, { nodeId: node, incarnation: reader.varint() });
  }
  const flags = reader.u8();
  const isDiscarded = (flags & flag.discarded) !== 0;
  const installing = flags & flag.installing ? readInstall(reader) : undefined;
  const changedAt = reader.varint();
  return { nodeId, replicaId, incarnation, term, vote, peers, isDiscarded, installing, changedAt };
}

function readInstall(reader: ByteReader): PendingInstall {
  const [index, term] = [reader.varint(), reader.varint()];
  const confState = decodeConfState(reader.sized());
  return { index, term, confState, file: utf8Decode(reader.sized()) };
}
