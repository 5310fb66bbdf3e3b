// Divides a script into statements without the parser.

import { utf8Encode } from '@themisdb/base';
import { sqlTokens, type ParsedStatement } from '@themisdb/sql';
import { isQueryWord } from './literals.ts';

export interface ScriptPart extends Pick<ParsedStatement, 'text' | 'offset'> {
  /** False for a command such as BEGIN. Once it has been parsed, none of its errors has a position. */
  readonly isQuery: boolean;
}

const commandWord = /^(?:begin|start|commit|end|rollback|savepoint|release|set)$/i;

/** Returns undefined unless the text has only queries, writes and such commands. Other statements can contain semicolons. */
export function splitScript(source: string): ScriptPart[] | undefined {
  const parts: ScriptPart[] = [];
  let start = 0;
  let offset = 0;
  let isQuery: boolean | undefined;
  // The added semicolon is a token only if all quotes and comments are closed.
  for (const token of sqlTokens(`${source}\n;`)) {
    if (token.text === ';') {
      if (isQuery !== undefined)
        parts.push({ text: source.slice(start, token.start), offset, isQuery });
      if (token.start > source.length) return parts;
      isQuery = undefined;
    } else if (isQuery === undefined) {
      offset += utf8Encode(source.slice(start, token.start)).length;
      start = token.start;
      isQuery = isQueryWord(token.text);
      if (!isQuery && !commandWord.test(token.text)) return undefined;
    }
  }
  return undefined;
}
