import { isUtf8 } from 'node:buffer';
import { isThemisError } from '@themisdb/base';
import { cellJson, type CellRules, type CellType } from './csv-cells.ts';
import type { Chunk, ChunkOptions, LineError, Place } from './chunk.ts';
import { CsvText, type CsvDialect } from './csv-text.ts';
import { lineBlocks } from './line-blocks.ts';
import { endOfLine, startOfLine } from './line-ends.ts';
import type { CellWarnings } from './cell-warnings.ts';
import type { TextSource } from './text-source.ts';

export interface CsvOptions extends ChunkOptions, CsvDialect {
  readonly columns: readonly string[];
  readonly quotedIsText: boolean;
  /** Column whose text becomes `_key`. */
  readonly keyColumn: string | undefined;
  readonly types: ReadonlyMap<string, CellType>;
  readonly readers: ReadonlyMap<string, CellRules['read']>;
  readonly nulls: ReadonlySet<string>;
  /** Every undeclared column is text. */
  readonly strings: boolean;
  /** A row may omit cells at its end, which are null. */
  readonly padsRows?: boolean | undefined;
  readonly warnings: CellWarnings;
}

/** A quote that is still open after this many bytes is treated as a mistake. */
const recordBytesMax = 16 * 1024 * 1024;

/** Converts CSV records to objects with the given columns. Unreadable records are reported and skipped. */
export async function* csvChunks(
  source: TextSource,
  options: CsvOptions,
): AsyncIterableIterator<Chunk> {
  const rows = new RowWriter(options);
  let { start } = options;
  let open: Buffer = Buffer.alloc(0);
  for await (const { bytes } of lineBlocks(source, options)) {
    const block = open.length === 0 ? bytes : Buffer.concat([open, bytes]);
    const chunk = readBlock(block, { rows, start, isEnd: false, dialect: options });
    open = block.subarray(chunk.end.bytes - start.bytes);
    // The block held only part of one long record, so read more.
    if (chunk.end.bytes === start.bytes) continue;
    start = chunk.end;
    yield chunk;
  }
  if (open.length > 0) yield readBlock(open, { rows, start, isEnd: true, dialect: options });
}

interface BlockPlace {
  readonly rows: RowWriter;
  readonly dialect: CsvDialect;
  readonly start: Place;
  readonly isEnd: boolean;
}

/** Parses a block up to its last complete record, or to the end of the file. */
function readBlock(block: Buffer, { rows, start, isEnd, dialect }: BlockPlace): Chunk {
  const csv = new CsvText(block.toString(), { ...dialect, line: start.line });
  const damaged = damagedLines(block, start.line);
  const refused: LineError[] = [];
  const refuse = (line: number, code: string, message: string): void =>
    void refused.push({ line, error: { code, message } });
  const lines: number[] = [];
  const out: string[] = [];
  let end: Place | undefined;
  while (!csv.isAtEnd) {
    const found = csv.read();
    // With one column, a blank line is a null, as PostgreSQL's COPY writes it.
    if (found === 'record' || (found === 'blank' && rows.hasOneColumn)) {
      const problem = rows.problem(csv.cells);
      const { line } = csv;
      if (damaged !== undefined && hasAny(damaged, line, csv.nextLine))
        refuse(line, 'BAD_UTF8', 'the row is not UTF-8 text; specify the encoding with --encoding');
      else if (problem !== undefined) refuse(line, 'INVALID_FIELD', problem);
      else
        try {
          out.push(rows.json(csv.cells, csv.isQuoted));
          lines.push(line);
        } catch (error) {
          if (!isThemisError(error)) throw error;
          refuse(line, error.code, error.message);
        }
    } else if (found !== 'blank') {
      if (found === 'open' && !isEnd) {
        const bytes = startOfLine(block, csv.line - start.line + 1);
        end = { bytes: start.bytes + bytes, line: csv.line };
        if (block.length - bytes < recordBytesMax) break;
        end = undefined;
      }
      refuse(csv.line, 'INVALID_FIELD', quoteProblems[found]);
      csv.skipLine();
    }
  }
  return {
    ndjson: Buffer.from(out.length === 0 ? '' : out.join('\n') + '\n'),
    lineOf: (index) => lines[index - 1]!,
    refused,
    end: end ?? { bytes: start.bytes + block.length, line: csv.nextLine },
  };
}

const quoteProblems = {
  open: 'a quote opened in this line is never closed',
  odd: 'a quoted cell has text after its closing quote; write a quote inside a cell as ""',
} as const;

/** Returns the lines that are not valid UTF-8, or undefined if there are none. */
function damagedLines(block: Buffer, firstLine: number): ReadonlySet<number> | undefined {
  if (isUtf8(block)) return undefined;
  const lines = new Set<number>();
  for (let start = 0, line = firstLine; start < block.length; line++) {
    const end = endOfLine(block, start);
    if (!isUtf8(block.subarray(start, end))) lines.add(line);
    start = end;
  }
  return lines;
}

function hasAny(lines: ReadonlySet<number>, from: number, to: number): boolean {
  for (let line = from; line < to; line++) if (lines.has(line)) return true;
  return false;
}

class RowWriter {
  readonly #names: readonly string[];
  readonly #rules: readonly (CellRules | undefined)[];
  readonly #keyAt: number;
  readonly #warnings: CellWarnings;
  readonly #padsRows: boolean;

  constructor(options: CsvOptions) {
    const { columns, keyColumn, types, nulls, quotedIsText, strings } = options;
    this.#warnings = options.warnings;
    this.#padsRows = options.padsRows === true;
    this.#names = columns.map((name) => `${JSON.stringify(name)}:`);
    this.#keyAt = keyColumn === undefined ? -1 : columns.indexOf(keyColumn);
    this.#rules = columns.map((name) => {
      // If the key column is a system attribute such as `_id`, it cannot be stored under its own name. Its
      // value is used only as the `_key`.
      if (name === keyColumn && name.startsWith('_')) return undefined;
      const type = types.get(name) ?? (strings ? 'text' : 'any');
      return {
        type,
        nulls,
        quotedIsText: quotedIsText || strings,
        read: options.readers.get(name),
      };
    });
  }

  get hasOneColumn(): boolean {
    return this.#names.length === 1;
  }

  problem(cells: readonly string[]): string | undefined {
    const wanted = this.#names.length;
    const { length } = cells;
    const isSame = length === wanted || (length === wanted + 1 && cells[wanted] === '');
    if (isSame) return undefined;
    const given = length === 1 ? '1 cell' : `${length} cells`;
    const problem = `the row has ${given}, the header ${wanted}`;
    if (length > wanted || length <= this.#keyAt) return problem;
    return this.#padsRows ? undefined : `${problem}; --pad-rows fills it with nulls`;
  }

  json(cells: readonly string[], isQuoted: readonly boolean[]): string {
    let out = this.#keyAt === -1 ? '{' : `{"_key":${JSON.stringify(cells[this.#keyAt])}`;
    for (let i = 0; i < this.#names.length; i++) {
      const rules = this.#rules[i];
      if (rules === undefined) continue;
      const cell = cells[i];
      const value = cell === undefined ? 'null' : cellJson(cell, isQuoted[i]!, rules);
      this.#warnings.note(i, cell ?? '', value);
      // The server generates a key for a row without one.
      if (value === 'null' && this.#names[i] === '"_key":') continue;
      out += (out === '{' ? '' : ',') + this.#names[i]! + value;
    }
    return out + '}';
  }
}
