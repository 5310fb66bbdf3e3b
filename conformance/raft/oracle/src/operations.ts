/** The operation codes of a trace. They must match the numbers in the generator, `oracle/world.go`. */
export const Op = {
  End: 0,
  Disk: 1,
  Start: 2,
  Bootstrap: 3,
  Crash: 4,
  Tick: 5,
  Campaign: 6,
  Propose: 7,
  ProposeConf: 8,
  ReadIndex: 9,
  Transfer: 10,
  Forget: 11,
  Unreachable: 12,
  ReportSnapshot: 13,
  Deliver: 14,
  DeliverFresh: 15,
  Step: 16,
  Ready: 17,
  Persist: 18,
  Apply: 19,
  Advance: 20,
  AppendThread: 21,
  ApplyThread: 22,
  AppendResp: 23,
  ApplyResp: 24,
  Snapshot: 25,
  Compact: 26,
  SnapshotPending: 27,
  Status: 28,
  ApplyConf: 29,
} as const;
export type Op = (typeof Op)[keyof typeof Op];

/** The outcome of an operation, which is the first byte of every result. */
export const Outcome = {
  Ok: 0,
  Dropped: 1,
  LocalMessage: 2,
  PeerNotFound: 3,
  /** The reference library panicked, or our core failed an assertion. This ends the scenario. */
  Panic: 4,
  /** An error other than a failed assertion. Only our core produces it, so it never matches. */
  Crash: 5,
} as const;

/** The application's decision on a committed configuration change. It is an input of the operation. */
export const Decision = { Apply: 0, Cancel: 1, Refuse: 2, Skip: 3 } as const;

const OP_NAMES: ReadonlyMap<number, string> = new Map(
  Object.entries(Op).map(([name, code]) => [code, name]),
);

export function opName(code: number): string {
  return OP_NAMES.get(code) ?? `operation ${code}`;
}

export function outcomeName(code: number): string {
  return Object.entries(Outcome).find(([, value]) => value === code)?.[0] ?? `outcome ${code}`;
}
