// Compares and merges two versions of a row or document that began as the same one.

import { stringifyJson } from '@themisdb/client';
import { cellOf, isRecord } from '../../lib/columns.ts';

export type Content = Readonly<Record<string, unknown>>;

export interface Versions<Value = Content> {
  readonly base: Value;
  readonly mine: Value;
  readonly theirs: Value;
}

/** A missing attribute has the value undefined. */
export interface Difference extends Versions<unknown> {
  readonly path: readonly string[];
}

export function isSame(a: unknown, b: unknown): boolean {
  return a === undefined || b === undefined ? a === b : stringifyJson(a) === stringifyJson(b);
}

function membersOf({ base, mine, theirs }: Versions<unknown>): [string, Versions<unknown>][] {
  return [...new Set([...Object.keys(theirs as Content), ...Object.keys(mine as Content)])].map(
    (name) => [
      name,
      { base: cellOf(base, name), mine: cellOf(mine, name), theirs: cellOf(theirs, name) },
    ],
  );
}

/** Lists the innermost attributes in which my version and theirs differ. */
export function differences(
  versions: Versions<unknown>,
  path: readonly string[] = [],
): Difference[] {
  const { mine, theirs } = versions;
  if (!isRecord(mine) || !isRecord(theirs))
    return isSame(mine, theirs) ? [] : [{ ...versions, path }];
  return membersOf(versions).flatMap(([name, each]) => differences(each, [...path, name]));
}

/** Applies my changes to their version. Where both have changed a value, mine wins. */
export function merged(versions: Versions<unknown>): unknown {
  const { base, mine, theirs } = versions;
  if (isSame(base, mine)) return theirs;
  if (!isRecord(mine) || !isRecord(theirs)) return mine;
  const members = membersOf(versions).map(([name, each]) => [name, merged(each)]);
  return Object.fromEntries(members.filter(([, value]) => value !== undefined));
}

const contextLength = 24;
const changedLengthMax = 240;

/** Splits a text into the part that differs from another, and a little of what is before and after it. */
export function excerpt(
  text: string,
  other: string,
): [before: string, changed: string, after: string] {
  const shorter = Math.min(text.length, other.length);
  let start = 0;
  while (start < shorter && text[start] === other[start]) start++;
  let tail = 0;
  while (tail < shorter - start && text.at(-1 - tail) === other.at(-1 - tail)) tail++;
  let end = text.length - tail;
  // Neither boundary may split a surrogate pair.
  if (/[\ud800-\udbff]/.test(text[start - 1] ?? '')) start--;
  if (/[\udc00-\udfff]/.test(text[end] ?? '')) end++;
  const changed = text.slice(start, end);
  const half = changedLengthMax / 2;
  return [
    (start > contextLength ? '…' : '') + text.slice(Math.max(0, start - contextLength), start),
    changed.length > changedLengthMax
      ? `${changed.slice(0, half)} … ${changed.slice(-half)}`
      : changed,
    text.slice(end, end + contextLength) + (text.length - end > contextLength ? '…' : ''),
  ];
}
