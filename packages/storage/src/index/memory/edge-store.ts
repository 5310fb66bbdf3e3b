/** Stands for a foreign key that is null. */
export const noVertex = -1;

/** 0 for the outgoing edges of a vertex, and 1 for the incoming ones. */
export type Side = 0 | 1;

/** The edges of numbered vertices. */
export interface EdgeStore {
  /** By attribute and slot. */
  readonly weights: readonly Float64Array[];
  readonly bytes: number;
  /** Slots are consecutive from 0. */
  add(slot: number, from: number, to: number, weights: readonly number[]): void;
  degreeOf(vertex: number, side: Side): number;
  /** Returns the slots of a list in ascending order. */
  slotsOf(vertex: number, side: Side, isWanted: (slot: number) => boolean): number[];
  otherEndOf(slot: number, side: Side): number;
}
