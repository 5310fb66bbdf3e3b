import { escapeExtendedJson, guardFormula, type CellType } from '@themisdb/files';
import { stringifyLosslessly } from '@themisdb/protocol';
import { plural } from '../render/words.ts';
import { csvCell, csvLine } from './csv.ts';
import { Spool } from './spool.ts';
import type { Target } from './target.ts';

/** Writes rows in one format. */
export interface RowWriter {
  write(rows: readonly unknown[]): Promise<void>;
  /** Flushes the remaining output and returns notes for the user. */
  finish(): Promise<readonly string[]>;
  discard(): void;
}

const rowJson = (row: unknown): string => escapeExtendedJson(stringifyLosslessly(row));

export function jsonlWriter(target: Target): RowWriter {
  return {
    write: (rows) => target.write(rows.map((row) => rowJson(row) + '\n').join('')),
    finish: () => Promise.resolve([]),
    discard: () => undefined,
  };
}

/** Writes one JSON array with one element per line. */
export function jsonWriter(target: Target): RowWriter {
  let before = '[\n';
  return {
    async write(rows) {
      await target.write(before + rows.map(rowJson).join(',\n'));
      before = ',\n';
    },
    async finish() {
      await target.write(before === '[\n' ? '[]\n' : '\n]\n');
      return [];
    },
    discard: () => undefined,
  };
}

/**
 * Writes CSV. With `columns`, rows are streamed. Otherwise they are spooled until the end, because any
 * row may add an attribute that needs a column in the header.
 */
export class CsvWriter implements RowWriter {
  readonly #target: Target;
  readonly #columns: Map<string, number>;
  readonly #types: ReadonlyMap<string, CellType>;
  readonly #nested = new Set<string>();
  readonly #spool: Spool | undefined;
  readonly #guardsFormulas: boolean;
  #guarded = 0;
  #emptyRows = 0;
  #isBegun = false;

  /** @param types The declared types. A column of JSON is written as JSON, even where it holds a string. */
  constructor(
    target: Target,
    columns: readonly string[] | undefined,
    types: ReadonlyMap<string, CellType>,
    guardsFormulas: boolean,
  ) {
    this.#guardsFormulas = guardsFormulas;
    this.#types = types;
    this.#target = target;
    this.#columns = new Map(columns?.map((name, i) => [name, i]));
    this.#spool = columns === undefined ? new Spool() : undefined;
  }

  async write(rows: readonly unknown[]): Promise<void> {
    if (this.#spool !== undefined) {
      await this.#spool.add(rows.map((row) => JSON.stringify(this.#cells(row, true))));
      return;
    }
    await this.#begin();
    await this.#target.write(rows.map((row) => csvLine(this.#cells(row, false))).join(''));
  }

  async finish(): Promise<readonly string[]> {
    await this.#begin();
    let text = '';
    for await (const line of this.#spool?.read() ?? []) {
      const cells = JSON.parse(line) as string[];
      while (cells.length < this.#columns.size) cells.push('');
      text += csvLine(cells);
      if (text.length < 65_536) continue;
      await this.#target.write(text);
      text = '';
    }
    await this.#target.write(text);
    this.discard();
    const notes = [...this.#nested].map(
      (name) =>
        `${name} holds arrays or objects, which CSV can only show as text; .json and .jsonl keep them`,
    );
    if (this.#guarded > 0)
      notes.push(
        `${plural(this.#guarded, 'cell')} that a spreadsheet would evaluate got a leading apostrophe; import --formula-guard undo removes it, and export --no-formula-guard omits it`,
      );
    if (this.#emptyRows > 0 && this.#columns.size > 1)
      notes.push(
        `to import the ${plural(this.#emptyRows, 'row')} with only nulls too, add --keep-empty-rows`,
      );
    return notes;
  }

  discard(): void {
    this.#spool?.discard();
  }

  async #begin(): Promise<void> {
    if (this.#isBegun) return;
    this.#isBegun = true;
    if (this.#columns.size > 0)
      await this.#target.write(csvLine([...this.#columns.keys()].map((name) => this.#cell(name))));
  }

  /**
   * Returns a row's cells in column order. Later rows may add columns, so the result can be shorter than
   * the header.
   */
  #cells(row: unknown, mayGrow: boolean): string[] {
    const isRecord = typeof row === 'object' && row !== null && !Array.isArray(row);
    const attributes = isRecord ? (row as Readonly<Record<string, unknown>>) : { value: row };
    const cells = new Array<string>(this.#columns.size).fill('');
    for (const name of Object.keys(attributes)) {
      let at = this.#columns.get(name);
      if (at === undefined) {
        if (!mayGrow) continue;
        at = this.#columns.size;
        this.#columns.set(name, at);
      }
      const value = attributes[name];
      const isJson = this.#types.get(name) === 'json';
      if (!isJson && typeof value === 'object' && value !== null) this.#nested.add(name);
      cells[at] = this.#cell(isJson && typeof value === 'string' ? JSON.stringify(value) : value);
    }
    if (cells.every((cell) => cell === '')) this.#emptyRows++;
    return cells;
  }

  #cell(value: unknown): string {
    const safe = this.#guardsFormulas && typeof value === 'string' ? guardFormula(value) : value;
    if (typeof value === 'string' && safe !== value) this.#guarded++;
    return csvCell(safe);
  }
}
