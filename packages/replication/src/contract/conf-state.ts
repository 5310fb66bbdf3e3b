import { ByteReader, ByteWriter, ShortBytes } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import type { ConfState } from '@themisdb/raft';

const format = 1;

/** Returns a non-joint configuration with these voters and no learners. */
export function votersOnly(voters: readonly number[]): ConfState {
  return { voters, learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };
}

/** Returns all replicas of a configuration, voters and learners alike. */
export function replicasOf(confState: ConfState): ReadonlySet<number> {
  const { voters, learners, votersOutgoing, learnersNext } = confState;
  return new Set([...voters, ...learners, ...votersOutgoing, ...learnersNext]);
}

/**
 * Layout: `[1][voters][learners][outgoing voters][next learners][autoLeave u8]`. Each list is
 * length-prefixed.
 */
export function encodeConfState(confState: ConfState): Uint8Array {
  const out = new ByteWriter(64);
  out.u8(format);
  writeConfState(out, confState);
  return out.subarray();
}

/** @throws PROTOCOL_ERROR if the format is unknown. */
export function decodeConfState(bytes: Uint8Array): ConfState {
  const reader = new ByteReader(bytes);
  const found = reader.u8();
  if (found === format) return readConfState(reader);
  throw themisError('PROTOCOL_ERROR', {
    message: `a configuration has the unknown format ${found}`,
  });
}

export function writeConfState(out: ByteWriter, state: ConfState): void {
  for (const ids of [state.voters, state.learners, state.votersOutgoing, state.learnersNext]) {
    out.varint(ids.length);
    for (const id of ids) out.varint(id);
  }
  out.u8(state.autoLeave ? 1 : 0);
}

export function readConfState(reader: ByteReader): ConfState {
  const [voters, learners, votersOutgoing, learnersNext] = [ids(), ids(), ids(), ids()];
  return { voters, learners, votersOutgoing, learnersNext, autoLeave: reader.u8() === 1 };

  function ids(): number[] {
    const count = reader.varint();
    // Each id takes at least one byte, so a larger count is corrupt and must not be allocated.
    if (count > reader.left) throw new ShortBytes();
    return Array.from({ length: count }, () => reader.varint());
  }
}
