import { createInterface, emitKeypressEvents, type Interface } from 'node:readline';
import type { Terminal } from '../terminal.ts';
import { HistorySearch, type Key } from './history-search.ts';
import type { History } from './history.ts';
import { isComplete } from './is-complete.ts';
import { rawStream } from '../clean-output.ts';

export interface PromptOptions {
  readonly history: History;
  /** The prompt shown at the start of a statement. */
  readonly name: () => string;
  readonly complete: (line: string) => Promise<[string[], string]>;
  /** Cancels the running statement. Returns false if none is running. */
  readonly interrupt: () => boolean;
}

/** Yields complete statements from typed or piped input. On a terminal, Ctrl-C clears the pending input. */
export async function* readStatements(
  terminal: Terminal,
  options: PromptOptions,
): AsyncIterableIterator<string> {
  const { history } = options;
  const isTyped = terminal.isInTerminal && terminal.isOutTerminal;
  const lines = createInterface({
    input: terminal.stdin,
    output: rawStream(terminal.stdout),
    terminal: isTyped,
    history: isTyped ? [...history.statements] : [],
    historySize: 1000,
    completer: (line: string, response: (error: null, result: [string[], string]) => void) =>
      void options.complete(line).then((result) => response(null, result)),
  });
  let pending = '';
  const prompt = (): void => {
    lines.setPrompt(pending === '' ? `${options.name()}> ` : '... ');
    if (isTyped) lines.prompt();
  };
  const keep = keepStatements(lines, history);
  if (isTyped) {
    searchHistory(lines, terminal, history);
    lines.on('SIGINT', () => {
      if (options.interrupt()) return;
      pending = '';
      clearLine(lines, terminal);
      prompt();
    });
  }
  prompt();
  try {
    // Read line by line instead of with question(), which would drop piped input between prompts.
    for await (const line of lines) {
      pending = pending === '' ? line : `${pending}\n${line}`;
      if (isComplete(pending)) {
        const statement = pending.trim().replace(/;$/, '');
        pending = '';
        if (statement !== '') {
          if (isTyped) history.add(statement);
          keep();
          yield statement;
        }
      }
      prompt();
    }
    // After Ctrl-D, the cursor is still on the prompt's line.
    if (isTyped) terminal.stdout.write('\n');
    if (pending.trim() !== '') yield pending.trim();
  } finally {
    lines.close();
  }
}

/**
 * Makes the up arrow recall whole statements instead of single lines. Call the returned function after each
 * statement, to replace readline's history with the list of statements.
 */
function keepStatements(lines: Interface, history: History): () => void {
  let remembered: string[] = [];
  const keep = (): void => void remembered.splice(0, remembered.length, ...history.statements);
  lines.on('history', (all: string[]) => {
    remembered = all;
    keep();
  });
  return keep;
}

function searchHistory(lines: Interface, terminal: Terminal, history: History): void {
  const search = new HistorySearch(lines, history);
  emitKeypressEvents(terminal.stdin, lines);
  terminal.stdin.on('keypress', (text: string | undefined, key: Key) => search.handle(text, key));
}

function clearLine(lines: Interface, terminal: Terminal): void {
  terminal.stdout.write('^C\n');
  lines.write(null, { ctrl: true, name: 'e' });
  lines.write(null, { ctrl: true, name: 'u' });
}
