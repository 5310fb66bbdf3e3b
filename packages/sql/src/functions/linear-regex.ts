/**
 * Runs the patterns that RE2 supports. Its own matchers cannot be interrupted, so longer searches simulate its program
 * here, with all threads in step (Pike's algorithm).
 */
import type { Steps } from '@themisdb/base';
import { tryCompilePattern } from '@themisdb/protocol/pattern';
import type { Budget } from '../budget.ts';
import type { CharacterTest, Regex, Spans } from './posix-regex.ts';
import { findText } from './strings.ts';

interface Instruction {
  readonly op: number;
  readonly out: number;
  readonly arg: number;
  matchRune(code: number): boolean;
}

interface Compiled {
  readonly prog: { readonly inst: readonly Instruction[]; readonly start: number };
  /** Every match starts with this text. */
  readonly prefix: string;
  readonly longest: boolean;
}

const ops = {
  split: 1,
  splitToMatch: 2,
  capture: 3,
  assert: 4,
  fail: 5,
  match: 6,
  jump: 7,
  any: 10,
  anyInLine: 11,
};

/** A test with at most this many steps in the worst case takes a few milliseconds. */
const shortTestUnitsMax = 2 ** 17;

/** The assertions that hold at a position, as the bits by which RE2 names them. */
function assertionsAt(text: string, at: number): number {
  const [before = '', after = ''] = [text[at - 1], text[at]];
  return (
    (before === '' ? 5 : before === '\n' ? 1 : 0) |
    (after === '' ? 10 : after === '\n' ? 2 : 0) |
    (/\w/.test(before) === /\w/.test(after) ? 32 : 16)
  );
}

function reads(step: Instruction, code: number): boolean {
  return step.op === ops.any || (step.op === ops.anyInLine ? code !== 10 : step.matchRune(code));
}

/** In the order of their priority. */
interface Threads {
  count: number;
  readonly steps: Instruction[];
  readonly spans: Spans[];
}

/** @param width The length of `Spans`, or 0 if any match will do. */
function* search(
  { prog, prefix, longest }: Compiled,
  width: number,
  text: string,
  start: number,
  budget: Budget,
): Steps<Spans | undefined> {
  const visited = new Array<number>(prog.inst.length).fill(-1);
  const unset = new Array<number>(width).fill(-1);
  let [current, next]: [Threads, Threads] = [
    { count: 0, steps: [], spans: [] },
    { count: 0, steps: [], spans: [] },
  ];
  let found: Spans | undefined;
  let units = visited.length >> 3;
  const add = (threads: Threads, pc: number, at: number, spans: Spans): void => {
    while (visited[pc] !== at) {
      const step = prog.inst[pc]!;
      visited[pc] = at;
      units++;
      pc = step.op <= ops.splitToMatch ? step.arg : step.out;
      if (step.op <= ops.splitToMatch) add(threads, step.out, at, spans);
      else if (step.op === ops.capture) {
        units += width >> 3;
        if (step.arg < width) spans = spans.with(step.arg, at);
      } else if (step.op === ops.assert) {
        if ((step.arg & ~assertionsAt(text, at)) !== 0) return;
      } else if (step.op === ops.fail) return;
      else if (step.op !== ops.jump) {
        threads.steps[threads.count] = step;
        threads.spans[threads.count++] = spans;
        return;
      }
    }
  };
  for (
    let at = start;
    at <= text.length && (found === undefined || (current.count > 0 && width > 0));
  ) {
    if (current.count === 0 && prefix !== '' && (at = findText(text, prefix, at, budget)) < 0)
      break;
    if (found === undefined) add(current, prog.start, at, width === 0 ? unset : unset.with(0, at));
    const code = text.codePointAt(at) ?? -1;
    const after = at + (code > 0xffff ? 2 : 1);
    for (let i = 0; i < current.count; i++) {
      const step = current.steps[i]!;
      const spans = current.spans[i]!;
      if (longest && found !== undefined && found[0]! < spans[0]!) continue;
      if (step.op === ops.match) {
        found = width === 0 ? spans : spans.with(1, at);
        if (longest) continue;
        // Only a match that begins further left can still replace the shortest one.
        while (next.count > 0 && next.spans[next.count - 1]![0] === spans[0]) next.count--;
        break;
      } else if (code >= 0 && reads(step, code)) add(next, step.out, after, spans);
    }
    const used = current;
    current = next;
    next = used;
    next.count = 0;
    at = after;
    if ((units += 1 + (width >> 3)) < 4_096) continue;
    budget.spend(units);
    units = 0;
    yield;
  }
  budget.spend(units);
  return found;
}

/** Finds the leftmost match, and of those the longest or else the shortest. Returns undefined if the pattern is malformed or too large. */
export function linearRegex(...pattern: Parameters<typeof tryCompilePattern>): Regex | undefined {
  const regex = tryCompilePattern(...pattern);
  if (regex === undefined) return undefined;
  const [compiled, size] = [regex.re2() as unknown as Compiled, regex.programSize()];
  return {
    *test(text, budget) {
      if (text.length * size > shortTestUnitsMax)
        return (yield* search(compiled, 0, text, 0, budget)) !== undefined;
      budget.spend(text.length * size);
      return regex.test(text);
    },
    find: (text, start, budget) =>
      search(compiled, 2 + 2 * regex.groupCount(), text, start, budget),
  };
}

/** Compiles a pattern that matches one character. Returns undefined for any other. */
export function linearCharacter(source: string, ignoresCase: boolean): CharacterTest | undefined {
  const prog = (tryCompilePattern(source, ignoresCase)?.re2() as Compiled | undefined)?.prog;
  if (prog === undefined) return undefined;
  const step = prog.inst[prog.start]!;
  if (step.op === ops.fail) return () => false;
  const isCharacter = step.op > ops.jump && prog.inst[step.out]!.op === ops.match;
  return isCharacter ? (code) => reads(step, code) : undefined;
}
