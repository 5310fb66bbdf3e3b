import type { PatternPart, Target } from './ast.ts';
import type { Cursor } from './cursor.ts';
import { isWord, T } from './token.ts';

/** Whether a pattern, as opposed to a plain variable, starts here. */
export function startsPattern(cursor: Cursor): boolean {
  return cursor.kind === T.BracketOpen || cursor.kind === T.BraceOpen;
}

/** Parses the target of a FOR or LET: a variable, `[a, , b]` or `{a, b: c}`. Patterns can be nested. */
export function parseTarget(cursor: Cursor, expected: string): Target {
  if (!startsPattern(cursor)) return cursor.variable(expected);
  const { start } = cursor;
  const kind = cursor.kind === T.BracketOpen ? 'array' : 'object';
  cursor.enter();
  cursor.step();
  const parts = kind === 'array' ? parsePositions(cursor) : parseAttributes(cursor);
  cursor.leave();
  return Object.freeze({ type: 'Pattern', span: cursor.span(start), kind, parts });
}

function parsePositions(cursor: Cursor): readonly PatternPart[] {
  const parts: PatternPart[] = [];
  for (let step = 0; cursor.kind !== T.BracketClose; step++) {
    if (cursor.accept(T.Comma)) continue;
    const { start } = cursor;
    const target = parseTarget(cursor, 'a variable name or "]" in the array pattern');
    parts.push(Object.freeze({ type: 'PatternPart', span: cursor.span(start), step, target }));
    if (!cursor.accept(T.Comma)) break;
  }
  cursor.expect(T.BracketClose, 'to close the array pattern');
  return Object.freeze(parts);
}

function parseAttributes(cursor: Cursor): readonly PatternPart[] {
  const parts: PatternPart[] = [];
  while (cursor.kind !== T.BraceClose) {
    parts.push(parseAttribute(cursor));
    if (!cursor.accept(T.Comma)) break;
  }
  cursor.expect(T.BraceClose, 'to close the object pattern');
  return Object.freeze(parts);
}

/** `name`, `name: target` or `"name": target`. */
function parseAttribute(cursor: Cursor): PatternPart {
  const { start } = cursor;
  if (cursor.peek(1) !== T.Colon) {
    const target = cursor.variable('an attribute name or "}" in the object pattern');
    const span = cursor.span(start);
    return Object.freeze({ type: 'PatternPart', span, step: target.name, target });
  }
  const step = parseAttributeName(cursor);
  cursor.step();
  const target = parseTarget(cursor, 'a variable name or a pattern after ":"');
  return Object.freeze({ type: 'PatternPart', span: cursor.span(start), step, target });
}

/**
 * Parses an attribute name in an object pattern. Reserved words are allowed, because the following ":"
 * makes them unambiguous.
 */
function parseAttributeName(cursor: Cursor): string {
  if (cursor.kind === T.String) return cursor.string();
  if (isWord(cursor.kind)) return cursor.rest(0);
  return cursor.name('an attribute name');
}
