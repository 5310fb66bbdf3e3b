import type { Program, Scene } from './state.ts';

/**
 * The lower bounds that a reader may choose for its read timestamp. A shard's timestamps are 1,024 apart, so
 * these three values lie below, among and above the commit timestamps of a scenario.
 */
const atLeast = [0, 1024, 8192];
const fast = 4096;

const reader: Program = { type: 'client', reads: '', writes: '', reading: 'snapshot', atLeast };
const byKey = (reads: string, writes = ''): Program => ({
  type: 'client',
  reads,
  writes,
  reading: 'points',
});
const claimant = (row: string): Program => ({
  type: 'client',
  reads: `${row}z`,
  writes: `${row}z`,
  reading: 'points',
  claims: 'z',
});
const schema: Program = { type: 'schema' };
const writer = (writes: string, reads = writes): Program => ({ type: 'client', reads, writes });
const move = (entity: string, from: number, to: number): Program => ({
  type: 'move',
  entity,
  from,
  to,
});

const two = ['x', 'y'];
const three = ['x', 'y', 'z'];

export interface BoundedScene extends Scene {
  /**
   * The maximum number of elections to explore in the quick test. If it is absent, the quick test skips the
   * scenario. `slow` is the same limit for the slow test.
   */
  readonly quick?: number;
  readonly slow: number;
}

export const scenes: Readonly<Record<string, BoundedScene>> = {
  'one commit': { shards: two, programs: [writer('xy')], quick: 2, slow: 4 },
  'one commit on three shards': { shards: three, programs: [writer('xyz')], quick: 1, slow: 3 },
  'a reader and a local commit': {
    shards: two,
    programs: [writer('x'), reader],
    quick: 1,
    slow: 3,
  },
  'a reader and a commit': { shards: two, programs: [writer('xy'), reader], quick: 0, slow: 2 },
  'two local commits': { shards: two, programs: [writer('x'), writer('y')], quick: 1, slow: 3 },
  'crossing commits': { shards: two, programs: [writer('xy'), writer('yx')], quick: 0, slow: 2 },
  'two claims of one value': {
    shards: three,
    programs: [claimant('x'), claimant('y')],
    quick: 0,
    slow: 1,
  },
  'write skew': {
    shards: two,
    programs: [writer('x', 'xy'), writer('y', 'xy')],
    quick: 0,
    slow: 1,
  },
  'a point read and a local commit': {
    shards: two,
    programs: [writer('x'), byKey('x')],
    quick: 1,
    slow: 3,
  },
  'a point read and a commit': {
    shards: two,
    programs: [writer('xy'), byKey('y')],
    quick: 0,
    slow: 2,
  },
  'point reads and a commit': {
    shards: two,
    programs: [writer('xy'), byKey('xy')],
    quick: 0,
    slow: 1,
  },
  'point reads and a move': {
    shards: two,
    programs: [move('x', 0, 1), byKey('xy', 'x')],
    quick: 0,
    slow: 1,
  },
  'write skew by point reads': {
    shards: two,
    programs: [byKey('xy', 'x'), byKey('xy', 'y')],
    quick: 0,
    slow: 1,
  },
  'a point read of a fast clock': {
    shards: two,
    clocks: [0, fast],
    programs: [writer('y'), byKey('xy', 'x')],
    quick: 0,
    slow: 1,
  },
  'a fast clock decides for a writer': {
    shards: two,
    clocks: [fast, 0],
    programs: [writer('xy'), writer('y')],
    quick: 0,
    slow: 1,
  },
  'a read and a write on the same shard': {
    shards: ['xz', 'y'],
    clocks: [0, fast],
    programs: [writer('yx', 'xyz'), writer('z')],
    quick: 0,
    slow: 1,
  },
  'a fast clock decides': {
    shards: two,
    clocks: [fast, 0],
    programs: [writer('x', 'xy'), writer('y')],
    quick: 0,
    slow: 2,
  },
  'a fast clock prepares': {
    shards: ['x', 'yz'],
    clocks: [0, fast],
    programs: [writer('xy'), writer('z', 'yz')],
    quick: 0,
    slow: 2,
  },
  'a commit and a catalog change': {
    shards: two,
    programs: [writer('xy'), schema],
    quick: 0,
    slow: 1,
  },
  'a move and a writer': {
    shards: two,
    programs: [move('x', 0, 1), writer('x')],
    quick: 0,
    slow: 2,
  },
  'a move and a reader': {
    shards: two,
    clocks: [fast, 0],
    programs: [move('x', 0, 1), reader],
    quick: 0,
    slow: 1,
  },
  'a move and a commit across it': {
    shards: two,
    programs: [move('x', 0, 1), writer('yx')],
    quick: 0,
    slow: 1,
  },
  'two moves to one shard': {
    shards: three,
    programs: [move('x', 0, 2), move('y', 1, 2)],
    quick: 0,
    slow: 1,
  },
  'two moves from one shard': {
    shards: ['xy', '', ''],
    programs: [move('x', 0, 1), move('y', 0, 2)],
    quick: 0,
    slow: 1,
  },
  'two movers of one range': {
    shards: three,
    programs: [move('x', 0, 1), move('x', 0, 2)],
    quick: 0,
    slow: 1,
  },
  'a move and a new collection': {
    shards: two,
    unborn: 'x',
    programs: [move('x', 0, 1), schema, writer('x')],
    quick: 0,
    slow: 1,
  },
  'a move there and back': {
    shards: two,
    programs: [move('x', 0, 1), move('x', 1, 0), writer('x')],
    slow: 1,
  },
  'a reader and two commits': {
    shards: two,
    programs: [writer('x', 'xy'), writer('y'), reader],
    slow: 1,
  },
  'a move, a writer and a reader': {
    shards: two,
    programs: [move('x', 0, 1), writer('x'), reader],
    slow: 1,
  },
  'a writer that picks its read timestamp during a move': {
    shards: two,
    programs: [
      move('x', 0, 1),
      { type: 'client', reads: 'xy', writes: 'x', reading: 'snapshot', atLeast },
    ],
    slow: 1,
  },
};
