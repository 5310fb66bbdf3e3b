/** A statement of an SQL script, and its offset in the script. */
export interface ScriptPart {
  readonly text: string;
  readonly offset: number;
}

const token =
  /--.*|\/\*|\b[eE]'(?:[^'\\]|\\[^]|'')*'?|'[^']*'?|"[^"]*"?|(\$(?:[\p{L}_][\p{L}\d_]*)?\$)[^]*?(?:\1|$)|\$\d+|[\p{L}\d_][\p{L}\d_$]*|\S/gu;

const routine = /^create\s+(or\s+replace\s+)?(function|procedure)\b/i;

function* tokensOf(script: string): Generator<RegExpExecArray> {
  const tokens = new RegExp(token);
  for (let found; (found = tokens.exec(script)) !== null;) {
    if (found[0] === '/*') tokens.lastIndex = endOfComment(script, found.index);
    else if (!found[0].startsWith('--')) yield found;
  }
}

/** Splits a script at the semicolons outside strings, quoted names, comments and the bodies of functions. */
export function statementsOf(script: string): ScriptPart[] {
  const parts: ScriptPart[] = [];
  let offset: number | undefined;
  /** The nesting within BEGIN ATOMIC. */
  let depth = 0;
  let previous = '';
  for (const { 0: found, index } of tokensOf(script)) {
    const word = found.toLowerCase();
    if (depth > 0 ? word === 'case' : previous === 'begin' && word === 'atomic') depth++;
    else if (depth > 0 && word === 'end') depth--;
    previous = word;
    if (found !== ';' || depth > 0) offset ??= index;
    else {
      if (offset !== undefined) parts.push({ text: script.slice(offset, index), offset });
      offset = undefined;
    }
  }
  return offset === undefined ? parts : [...parts, { text: script.slice(offset), offset }];
}

/** Returns the uses of `$1`, `$2` and so on. Those in a function or a prepared statement get their values later. */
export function placeholdersOf(script: string): string[] {
  return statementsOf(script)
    .filter(({ text }) => !routine.test(text) && !/^prepare\b/i.test(text))
    .flatMap(({ text }) => Array.from(tokensOf(text), ([found]) => found))
    .filter((found) => /^\$[1-9]\d{0,2}$/.test(found));
}

/** Block comments nest. */
function endOfComment(script: string, start: number): number {
  let depth = 0;
  for (const { 0: mark, index } of script.slice(start).matchAll(/\/\*|\*\//g))
    if ((depth += mark === '/*' ? 1 : -1) === 0) return start + index + 2;
  return script.length;
}
