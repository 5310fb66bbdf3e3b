import type { FileRecord, Records } from './file-record.ts';
import { JsonTokens, nestingOf, tokens } from './json-tokens.ts';
import { quote } from './options.ts';
import { countLines, lineEnds } from './text.ts';

const valueLengthMax = 64 * 1024 * 1024;

/**
 * Splits JSON into the elements of its array, or into a sequence of values. Each is cut out of the text, so its
 * numbers keep their digits. The server checks the grammar within a value.
 * Where the values cannot be told apart, a last record says so.
 */
export async function* jsonValues(text: AsyncIterable<string>, isArray: boolean): Records {
  const splitter = new Splitter(isArray);
  for await (const piece of text) {
    const records = splitter.push(piece, false);
    yield records;
    if (records.at(-1)?.error !== undefined) return;
  }
  yield splitter.push('', true);
}

class Splitter {
  /** The depth of the values to import. */
  readonly #floor: number;
  /** The text that is not split yet, with the line and the depth at its start. */
  #text = '';
  #line = 1;
  #depth = 0;
  #incompleteLength = 0;

  constructor(isArray: boolean) {
    this.#floor = isArray ? 1 : 0;
  }

  push(piece: string, isLast: boolean): FileRecord[] {
    this.#text += piece;
    // A long value is scanned again only when its text has doubled.
    if (!isLast && this.#text.length < Math.min(2 * this.#incompleteLength, valueLengthMax))
      return [];
    const records: FileRecord[] = [];
    let problem = this.#split(records, isLast);
    this.#incompleteLength = this.#text.length;
    if (this.#text.length > valueLengthMax)
      problem ??= `a value does not end within ${valueLengthMax} characters; is a quote or a bracket missing?`;
    if (problem === undefined) return records;
    const message = `${problem}; the file is not read beyond this point`;
    return [...records, { line: this.#line, error: { code: 'BAD_JSON', message } }];
  }

  /** Takes complete values out of the text, and returns the problem at which it has stopped. */
  #split(records: FileRecord[], isLast: boolean): string | undefined {
    const [text, floor] = [this.#text, this.#floor];
    const scanner = new JsonTokens(text);
    let [taken, depth] = [0, this.#depth];
    const takeUpTo = (end: number): string => {
      const part = text.slice(taken, end);
      const lines = countLines(part);
      taken = end;
      this.#line += lines;
      return lines === 0 ? part : part.replaceAll(lineEnds, ' ');
    };
    const stop = (problem: string): string => {
      takeUpTo(scanner.start);
      return problem;
    };
    for (let token = scanner.next(); token !== tokens.end; token = scanner.next()) {
      // The last token may go on in the next piece.
      if (!isLast && scanner.end >= text.length) break;
      if (token === tokens.unknown)
        return stop(`${quote(text.slice(scanner.start, scanner.end))} is not valid in JSON`);
      const before = depth;
      depth += nestingOf(token);
      if (depth < 0 || (before < floor && token !== tokens.openBracket))
        return stop('there is text outside the values');
      if (before <= floor) takeUpTo(scanner.start);
      if (depth > floor) continue;
      const line = this.#line;
      const json = takeUpTo(scanner.end);
      if (before >= floor && depth === floor && token !== tokens.comma)
        records.push({ line, json });
      this.#depth = depth;
    }
    this.#text = text.slice(taken);
    if (!isLast || depth === 0) return undefined;
    takeUpTo(text.trimEnd().length);
    return 'a bracket is not closed; the end of the file may be missing';
  }
}
