/**
 * Matches any of PostgreSQL's regular expressions, by the method of Henry Spencer's library:
 *
 * 1. An automaton finds the leftmost start of a match, and its possible ends. A back reference counts as its group's pattern.
 * 2. The match is divided from the root of the tree down. Each part of a sequence takes the longest or shortest text that
 *    leaves a match for the rest, which a second automaton finds by reading backwards.
 * 3. A back reference that differs from its group rejects a division, and the next best one is tried.
 *
 * Each step counts against the budget of the call.
 */
import type { Steps } from '@themisdb/base';
import type { Budget } from '../budget.ts';
import { invalidRegex, type RegexNode, type RegexTree } from './regex-tree.ts';

/** The start and the end of a match and of each group, in UTF-16 units. Both are −1 for a group that did not match. */
export type Spans = readonly number[];

export interface Regex {
  test(text: string, budget: Budget): Steps<boolean>;
  /** Finds the first match from `start` on. */
  find(text: string, start: number, budget: Budget): Steps<Spans | undefined>;
}

export type CharacterTest = (code: number) => boolean;

export interface RegexOptions {
  readonly ignoresCase: boolean;
  /** Whether only the letters of ASCII have a case. */
  readonly isAscii?: boolean;
  /** Whether `^` and `$` also match at line breaks. */
  readonly isMultiline: boolean;
  /** Compiles a part of the pattern that matches one character. */
  readonly compileCharacter: (source: string) => CharacterTest;
}

/** It leads to all of `next`, after reading a character or under a condition if it has one. */
interface State {
  readonly id: number;
  readonly next: State[];
  reads: CharacterTest | undefined;
  anchor: string | undefined;
  lookaround: (Fragment & { readonly isNegated: boolean }) | undefined;
}

/** The part of an automaton that matches one node. */
interface Fragment {
  readonly entry: State;
  readonly exit: State;
  readonly isBackward: boolean;
}

const stepUnits = 2;
const statesMax = 25_000;

const widthOf = (code = 0): number => (code > 0xffff ? 2 : 1);
const codeBefore = (text: string, at: number): number | undefined =>
  text.codePointAt(at - widthOf(text.codePointAt(at - 2)));

class Automata {
  readonly forward = new Map<RegexNode, Fragment>();
  readonly backward = new Map<RegexNode, Fragment>();
  readonly options: RegexOptions;
  size = 0;
  readonly #characters = new Map<string, CharacterTest>();
  /** Within a back reference, conditions do not apply. */
  #referenceDepth = 0;

  constructor(root: RegexNode, options: RegexOptions) {
    this.options = options;
    for (const isBackward of [false, true]) this.#add(root, this.#state(), isBackward);
  }

  character(source: string): CharacterTest {
    if (!this.#characters.has(source))
      this.#characters.set(source, this.options.compileCharacter(source));
    return this.#characters.get(source)!;
  }

  #state(...next: State[]): State {
    if (this.size === statesMax) throw invalidRegex();
    return { id: this.size++, next, reads: undefined, anchor: undefined, lookaround: undefined };
  }

  /** Returns the entry of a new copy of a node. The last copy stands for the node. */
  #add(node: RegexNode, exit: State, isBackward: boolean): State {
    const entry = this.#entryOf(node, exit, isBackward);
    if (this.#referenceDepth === 0)
      (isBackward ? this.backward : this.forward).set(node, { entry, exit, isBackward });
    return entry;
  }

  #entryOf(node: RegexNode, exit: State, isBackward: boolean): State {
    const before = (next: State, part: RegexNode): State => this.#add(part, next, isBackward);
    const state = this.#state(exit);
    switch (node.kind) {
      case 'character':
        state.reads = this.character(node.source);
        return state;
      case 'anchor':
        if (this.#referenceDepth === 0) state.anchor = node.source;
        return state;
      case 'lookaround': {
        if (this.#referenceDepth > 0) return state;
        const { body, isBehind, isNegated } = node;
        const end = this.#state();
        state.lookaround = {
          entry: this.#add(body, end, isBehind),
          exit: end,
          isBackward: isBehind,
          isNegated,
        };
        return state;
      }
      case 'sequence':
        return isBackward
          ? node.parts.reduce(before, state)
          : node.parts.reduceRight(before, state);
      case 'choice':
        return this.#state(...node.parts.map((part) => before(state, part)));
      case 'group':
        return before(state, node.body);
      case 'reference': {
        this.#referenceDepth++;
        const entry = before(state, node.body);
        this.#referenceDepth--;
        return entry;
      }
      case 'repeat': {
        const { body, least, most } = node;
        let entry = state;
        if (most === Infinity) state.next.push(before(state, body));
        else for (let i = least; i < most; i++) entry = this.#state(before(entry, body), exit);
        for (let i = 0; i < least; i++) entry = before(entry, body);
        return entry;
      }
    }
  }
}

interface ScanOptions {
  /** Whether a match may begin later than the scan. */
  readonly isFloating?: boolean;
  readonly wantsOnlyShortest?: boolean;
  readonly mayEndAt?: (at: number) => boolean;
}

interface Matches {
  start: number;
  /** The nearest comes first. Empty if nothing matches. */
  ends: number[];
}

/** Returns the ends of a node's matches with the preferred one first. */
const ranked = (ends: number[], { preference }: RegexNode): number[] =>
  preference === 'shortest' ? ends : ends.reverse();

class Search {
  readonly #automata: Automata;
  readonly #text: string;
  readonly #budget: Budget;
  /** For each state, the last step of a scan that has reached it. */
  readonly #visited: number[];
  readonly #spans: number[];
  #step = 0;
  #unitsSincePause = 0;

  constructor(automata: Automata, groupCount: number, text: string, budget: Budget) {
    budget.spend(automata.size >> 3);
    this.#automata = automata;
    this.#text = text;
    this.#budget = budget;
    this.#visited = new Array<number>(automata.size).fill(0);
    this.#spans = new Array<number>(2 * groupCount + 2).fill(-1);
  }

  /** @param isTest Whether any match will do, without its groups. */
  *find(root: RegexNode, from: number, isTest: boolean): Steps<Spans | undefined> {
    const text = this.#text;
    const wantsOnlyShortest = !root.hasReference && (isTest || root.preference === 'shortest');
    while (from <= text.length) {
      const { start, ends } = yield* this.#scan(
        this.#automata.forward.get(root)!,
        from,
        text.length,
        { isFloating: true, wantsOnlyShortest },
      );
      if (ends.length === 0) break;
      for (const end of ranked(ends, root))
        if ((isTest && !root.hasReference) || (yield* this.#divide(root, start, end)))
          return [start, end, ...this.#spans.slice(2)];
      from = start + widthOf(text.codePointAt(start));
    }
    return undefined;
  }

  /** Returns whether it is time for a pause. */
  #spend(units: number): boolean {
    this.#budget.spend(units);
    this.#unitsSincePause += units;
    if (this.#unitsSincePause < 4_096) return false;
    this.#unitsSincePause = 0;
    return true;
  }

  /** Follows all paths through a fragment in step. Where two meet, the one that began first continues. */
  *#scan(
    { entry, exit, isBackward }: Fragment,
    from: number,
    limit: number,
    { isFloating = false, wantsOnlyShortest = false, mayEndAt }: ScanOptions = {},
  ): Steps<Matches> {
    const text = this.#text;
    let found: Matches = { start: Infinity, ends: [] };
    let paths = [{ state: entry, start: from }];
    const pending: State[] = [];
    for (let at = from; paths.length > 0;) {
      const code =
        at === limit ? undefined : isBackward ? codeBefore(text, at) : text.codePointAt(at);
      const step = ++this.#step;
      const longer: typeof paths = [];
      let visits = 2;
      for (const { state: first, start } of paths) {
        if (wantsOnlyShortest ? start >= found.start : start > found.start) break;
        for (let state: State | undefined = first; state !== undefined; state = pending.pop()) {
          if (this.#visited[state.id] === step) continue;
          this.#visited[state.id] = step;
          visits++;
          const { reads, anchor, lookaround, next } = state;
          if (state === exit) {
            if (mayEndAt?.(at) === false) continue;
            if (start < found.start) found = { start, ends: [] };
            found.ends.push(at);
          } else if (reads !== undefined) {
            if (code !== undefined && reads(code)) longer.push({ state: next[0]!, start });
          } else if (lookaround !== undefined) {
            const { ends } = yield* this.#scan(
              lookaround,
              at,
              lookaround.isBackward ? 0 : text.length,
              { wantsOnlyShortest: true },
            );
            if ((ends.length === 0) === lookaround.isNegated) pending.push(...next);
          } else if (anchor === undefined || this.#holds(anchor, at)) pending.push(...next);
        }
      }
      at += isBackward ? -widthOf(code) : widthOf(code);
      paths = longer;
      if (isFloating && code !== undefined && found.ends.length === 0)
        paths.push({ state: entry, start: at });
      if (this.#spend(stepUnits * visits)) yield;
    }
    return found;
  }

  #holds(anchor: string, at: number): boolean {
    const before = codeBefore(this.#text, at);
    const after = this.#text.codePointAt(at);
    const { isMultiline } = this.#automata.options;
    if (anchor === '^') return before === undefined || (isMultiline && before === 10);
    if (anchor === '$') return after === undefined || (isMultiline && after === 10);
    if (anchor === '\\A') return before === undefined;
    if (anchor === '\\Z') return after === undefined;
    const isWord = this.#automata.character('\\w');
    const isBeforeWord = isWord(after ?? 0);
    if (isWord(before ?? 0) === isBeforeWord) return anchor === '\\Y';
    return anchor === '\\y' || anchor === (isBeforeWord ? '\\m' : '\\M');
  }

  *#endsOf(node: RegexNode, start: number, limit: number, options?: ScanOptions): Steps<number[]> {
    if (node.kind !== 'reference')
      return ranked(
        (yield* this.#scan(this.#automata.forward.get(node)!, start, limit, options)).ends,
        node,
      );
    const end = start + this.#spans[2 * node.group + 1]! - this.#spans[2 * node.group]!;
    return end <= limit && options?.mayEndAt?.(end) !== false ? [end] : [];
  }

  /** Sets the groups of a node that the automaton has matched. Returns false if its back references do not fit. */
  *#divide(node: RegexNode, start: number, end: number): Steps<boolean> {
    if (node.groups.length === 0 && !node.hasReference) return true;
    if (this.#spend(8 * stepUnits + node.groups.length)) yield;
    this.#forget(node);
    switch (node.kind) {
      case 'group':
        this.#spans.splice(2 * node.group, 2, start, end);
        return yield* this.#divide(node.body, start, end);
      case 'reference':
        return this.#equalsGroup(node.group, this.#text.slice(start, end));
      case 'choice':
        for (const part of node.parts) {
          if (
            (yield* this.#endsOf(part, start, end)).includes(end) &&
            (yield* this.#divide(part, start, end))
          )
            return true;
          this.#forget(part);
        }
        return false;
      case 'sequence':
        return yield* this.#divideSequence(node, node.parts, start, end);
      case 'repeat':
        return yield* this.#divideRepeat(node, start, end);
      default:
        return true;
    }
  }

  #forget({ groups }: RegexNode): void {
    for (const group of groups) this.#spans.fill(-1, 2 * group, 2 * group + 2);
  }

  #equalsGroup(group: number, text: string): boolean {
    const start = this.#spans[2 * group]!;
    const captured = this.#text.slice(start, this.#spans[2 * group + 1]);
    this.#budget.spend(text.length >> 2);
    const { ignoresCase, isAscii = false } = this.#automata.options;
    const fold = (part: string): string =>
      isAscii ? part.replace(/[ -~]+/g, (ascii) => ascii.toLowerCase()) : part.toLowerCase();
    return start >= 0 && (captured === text || (ignoresCase && fold(captured) === fold(text)));
  }

  *#divideSequence(
    node: RegexNode,
    parts: readonly RegexNode[],
    start: number,
    end: number,
  ): Steps<boolean> {
    const { backward } = this.#automata;
    // Each attempt lets the part with an index match between two positions. The next one to try comes last.
    const attempts = [{ index: -1, from: start, to: start }];
    while (attempts.length > 0) {
      const { index, from, to } = attempts.pop()!;
      if (index >= 0 && !(yield* this.#divide(parts[index]!, from, to))) continue;
      const part = parts[index + 1];
      if (part === undefined) return true;
      let ends = yield* this.#endsOf(part, to, end);
      if (index + 2 === parts.length) ends = ends.filter((each) => each === end);
      else if (ends.length > 1) {
        const rest = { ...backward.get(node)!, exit: backward.get(parts[index + 2]!)!.exit };
        const starts = new Set((yield* this.#scan(rest, end, to)).ends);
        ends = ends.filter((each) => starts.has(each));
      }
      for (const each of ends.reverse()) attempts.push({ index: index + 1, from: to, to: each });
    }
    return false;
  }

  *#divideRepeat(node: RegexNode & { kind: 'repeat' }, start: number, end: number): Steps<boolean> {
    const { body, least, most } = node;
    if (body.kind === 'reference' && this.#spans[2 * body.group]! < 0) return false;
    const mayBeAbsent = least === 0 && start === end;
    if (mayBeAbsent && body.preference === 'shortest') return true;
    // Any number of repetitions can begin at these positions.
    const starts =
      least === 0
        ? new Set((yield* this.#scan(this.#automata.backward.get(node)!, end, start)).ends)
        : undefined;
    // Then no choice among `starts` has to be taken back.
    const wantsOnlyShortest =
      body.preference === 'shortest' && most === Infinity && !body.hasReference;
    const needed = Math.max(least, 1);
    const attempts = [{ count: 0, from: start, to: start }];
    while (attempts.length > 0) {
      const { count, from, to } = attempts.pop()!;
      const isLast = to === end && count >= needed;
      if (count > 0 && (isLast || body.hasReference) && !(yield* this.#divide(body, from, to)))
        continue;
      if (isLast) return true;
      if (count === most) continue;
      // A repetition is empty only if the minimum cannot be reached otherwise.
      const mayEndAt = (at: number): boolean =>
        (at > to || needed - count > end - to) && starts?.has(at) !== false;
      for (const each of (yield* this.#endsOf(body, to, end, {
        wantsOnlyShortest,
        mayEndAt,
      })).reverse())
        attempts.push({ count: count + 1, from: to, to: each });
    }
    this.#forget(node);
    return mayBeAbsent;
  }
}

/** @throws 2201B */
export function posixRegex({ root, groupCount }: RegexTree, options: RegexOptions): Regex {
  const automata = new Automata(root, options);
  return {
    *test(text, budget) {
      return (
        (yield* new Search(automata, groupCount, text, budget).find(root, 0, true)) !== undefined
      );
    },
    find: (text, start, budget) =>
      new Search(automata, groupCount, text, budget).find(root, start, false),
  };
}
