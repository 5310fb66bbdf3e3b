import { appendFileSync, existsSync, readFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { onOneLine } from './one-line.ts';

const kept = 1000;

/** The statement history, newest first. The file stores one statement per line, oldest first. */
export class History {
  readonly statements: string[];
  readonly #path: string | undefined;

  /** Without a path, the history is kept only in memory. */
  constructor(path?: string) {
    this.#path = path;
    this.statements =
      path !== undefined && existsSync(path)
        ? readFileSync(path, 'utf8').split('\n').filter(Boolean).slice(-kept).reverse()
        : [];
  }

  static ofUser(): History {
    return new History(join(homedir(), '.themis_history'));
  }

  add(statement: string): void {
    const line = onOneLine(statement);
    if (line === '' || line === this.statements[0]) return;
    this.statements.unshift(line);
    if (this.statements.length > kept) this.statements.pop();
    if (this.#path !== undefined) appendFileSync(this.#path, line + '\n', { mode: 0o600 });
  }

  /** Returns the index of the newest statement that contains `text`, searching from index `from`. */
  find(text: string, from: number): number {
    return this.statements.findIndex((statement, i) => i >= from && statement.includes(text));
  }
}
