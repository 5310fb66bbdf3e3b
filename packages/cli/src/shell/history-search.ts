import type { Interface } from 'node:readline';
import type { History } from './history.ts';

export interface Key {
  readonly name?: string | undefined;
  readonly ctrl?: boolean | undefined;
  readonly meta?: boolean | undefined;
}

/**
 * Reverse incremental search (Ctrl-R) through earlier statements. Pressing Ctrl-R again finds an older
 * match, Enter runs the match, and any other key edits it. Readline handles each key first, so this
 * class redraws the line afterwards.
 */
export class HistorySearch {
  readonly #lines: Interface;
  readonly #history: History;
  #wanted: string | undefined;
  #at = 0;
  #prompt = '';

  constructor(lines: Interface, history: History) {
    this.#lines = lines;
    this.#history = history;
  }

  handle(text: string | undefined, key: Key): void {
    if (key.ctrl === true && key.name === 'r') this.#older();
    else if (this.#wanted === undefined) return;
    else if (key.name === 'backspace') this.#look(this.#wanted.slice(0, -1));
    else if (text !== undefined && text >= ' ' && key.ctrl !== true && key.meta !== true)
      this.#look(this.#wanted + text);
    else this.#end(key);
  }

  #older(): void {
    if (this.#wanted === undefined) {
      this.#prompt = this.#lines.getPrompt();
      this.#at = 0;
      this.#wanted = this.#lines.line;
      this.#look(this.#wanted);
      return;
    }
    const older = this.#history.find(this.#wanted, this.#at + 1);
    if (older !== -1) this.#at = older;
    this.#show();
  }

  #look(wanted: string): void {
    this.#wanted = wanted;
    const found = this.#history.find(wanted, 0);
    if (found !== -1) this.#at = found;
    this.#show();
  }

  #show(): void {
    const wanted = this.#wanted!;
    const found = this.#history.statements[this.#at] ?? '';
    const isThere = found.includes(wanted);
    this.#lines.setPrompt(`${isThere ? 'search' : 'not found'} "${wanted}": `);
    this.#write(wanted === '' || !isThere ? '' : found);
    this.#lines.prompt(true);
  }

  #end(key: Key): void {
    this.#wanted = undefined;
    // After Enter the shell writes its own prompt.
    if (key.name === 'return' || key.name === 'enter') return;
    this.#lines.setPrompt(this.#prompt);
    this.#lines.prompt(true);
  }

  #write(line: string): void {
    this.#lines.write(null, { ctrl: true, name: 'e' });
    this.#lines.write(null, { ctrl: true, name: 'u' });
    if (line !== '') this.#lines.write(line);
  }
}
