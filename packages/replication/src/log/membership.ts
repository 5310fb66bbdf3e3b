import { ByteReader, ByteWriter, ShortBytes } from '@themisdb/base';
import { assert } from '@themisdb/base/shared-state';
import { themisError } from '@themisdb/protocol';
import type { ConfState } from '@themisdb/raft';
import { votersOnly, readConfState, replicasOf, writeConfState } from '../contract/conf-state.ts';

/**
 * The members of a group and their placement on nodes. The core identifies replicas by ids that are
 * never reused. A node has its own id and can leave and rejoin a group, each time as a new replica. A
 * node holds at most one replica of a shard.
 */
export interface Membership {
  /** The core's configuration, in replica ids. */
  readonly confState: ConfState;
  /** The node of every replica in `confState`, by replica id. */
  readonly nodes: ReadonlyMap<number, number>;
  /** The id for the next new replica, greater than every id assigned so far. */
  readonly nextReplica: number;
}

const currentFormat = 2;

/**
 * Returns the membership of a new group. The initial members use their node ids as replica ids, so that
 * they all agree on the ids without communicating.
 * @param learners The members that do not vote.
 */
export function firstMembership(
  nodes: readonly number[],
  learners: readonly number[] = [],
): Membership {
  return {
    confState: {
      ...votersOnly(nodes.filter((node) => !learners.includes(node))),
      learners: [...learners],
    },
    nodes: new Map(nodes.map((node) => [node, node])),
    nextReplica: Math.max(0, ...nodes) + 1,
  };
}

/** The replica on that node, if it is a member. */
export function replicaOn({ nodes }: Membership, node: number): number | undefined {
  for (const [replica, where] of nodes) if (where === node) return replica;
  return undefined;
}

/**
 * Returns the membership after a change that resulted in `confState`. `placed` maps new replicas to
 * their nodes.
 */
export function changedMembership(
  { nodes, nextReplica }: Membership,
  confState: ConfState,
  placed: ReadonlyMap<number, number>,
): Membership {
  const now = new Map<number, number>();
  for (const replica of [...replicasOf(confState)].sort((a, b) => a - b)) {
    const node = placed.get(replica) ?? nodes.get(replica);
    assert(node !== undefined, () => `replica ${replica} is not placed on any node`);
    now.set(replica, node);
  }
  return { confState, nodes: now, nextReplica: Math.max(nextReplica - 1, ...placed.keys()) + 1 };
}

/**
 * Encodes a membership as `[2][configuration][count][replica, node]...[next replica]`, with integers as
 * varints.
 */
export function encodeMembership({ confState, nodes, nextReplica }: Membership): Uint8Array {
  const out = new ByteWriter(64);
  out.u8(currentFormat);
  writeConfState(out, confState);
  writePlacements(out, nodes);
  out.varint(nextReplica);
  return out.subarray();
}

/** @throws DATA_CORRUPT if the bytes are truncated, FORMAT_UNKNOWN if the format is not supported. */
export function decodeMembership(bytes: Uint8Array): Membership {
  try {
    return readMembership(new ByteReader(bytes));
  } catch (error) {
    if (!(error instanceof ShortBytes)) throw error;
    throw themisError('DATA_CORRUPT', { message: 'the membership of the group is truncated' });
  }
}

function readMembership(reader: ByteReader): Membership {
  const format = reader.u8();
  if (format !== currentFormat)
    throw themisError('FORMAT_UNKNOWN', {
      message: `the membership of the group has format ${format}; ${currentFormat} is known`,
    });
  const confState = readConfState(reader);
  return { confState, nodes: readPlacements(reader), nextReplica: reader.varint() };
}

/** Encodes the context of a membership change: the node of each new replica. */
export function encodePlacements(nodes: ReadonlyMap<number, number>): Uint8Array {
  const out = new ByteWriter(16);
  writePlacements(out, nodes);
  return out.subarray();
}

/** A change that the core has proposed itself has no `context`, and adds no replica. */
export function decodePlacements(context: Uint8Array | undefined): ReadonlyMap<number, number> {
  if (context === undefined) return new Map();
  return readPlacements(new ByteReader(context));
}

function writePlacements(out: ByteWriter, nodes: ReadonlyMap<number, number>): void {
  out.varint(nodes.size);
  for (const [replica, node] of nodes) {
    out.varint(replica);
    out.varint(node);
  }
}

function readPlacements(reader: ByteReader): ReadonlyMap<number, number> {
  const nodes = new Map<number, number>();
  for (let left = reader.varint(); left > 0; left--) nodes.set(reader.varint(), reader.varint());
  return nodes;
}
