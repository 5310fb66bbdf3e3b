/** A statement of an SQL script, and its offset in the script. */
export interface ScriptPart {
  readonly text: string;
  readonly offset: number;
}

const token =
  /--.*|\/\*|\b[eE]'(?:[^'\\]|\\[^]|'')*'?|'[^']*'?|"[^"]*"?|(\$(?:[\p{L}_][\p{L}\d_]*)?\$)[^]*?(?:\1|$)|[\p{L}\d_][\p{L}\d_$]*|\S/gu;

/** Splits a script at the semicolons outside strings, quoted names and comments. */
export function statementsOf(script: string): ScriptPart[] {
  const parts: ScriptPart[] = [];
  const tokens = new RegExp(token);
  let offset: number | undefined;
  for (let found; (found = tokens.exec(script)) !== null;) {
    if (found[0] === '/*') tokens.lastIndex = endOfComment(script, found.index);
    else if (found[0] === ';') {
      if (offset !== undefined) parts.push({ text: script.slice(offset, found.index), offset });
      offset = undefined;
    } else if (!found[0].startsWith('--')) offset ??= found.index;
  }
  return offset === undefined ? parts : [...parts, { text: script.slice(offset), offset }];
}

/** Block comments nest. */
function endOfComment(script: string, start: number): number {
  let depth = 0;
  for (const { 0: mark, index } of script.slice(start).matchAll(/\/\*|\*\//g))
    if ((depth += mark === '/*' ? 1 : -1) === 0) return start + index + 2;
  return script.length;
}
