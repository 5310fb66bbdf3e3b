import { createInterface } from 'node:readline';
import { Writable } from 'node:stream';
import { themisError } from '@themisdb/protocol';
import type { Terminal } from './terminal.ts';

/** Asks for a line on the terminal, or takes the next one that is piped in. */
export async function ask(
  terminal: Terminal,
  question: string,
  options?: { readonly isSecret?: boolean },
): Promise<string> {
  return (await askEach(terminal, [question], options))[0]!;
}

/** Asks several questions with one reader, as a second one would miss lines that are piped in. */
export async function askEach(
  terminal: Terminal,
  questions: readonly string[],
  { isSecret = false }: { readonly isSecret?: boolean } = {},
): Promise<readonly string[]> {
  const answers: string[] = [];
  const { stdin, stderr, isInTerminal } = terminal;
  const silent = new Writable({ write: (_, __, done) => done() });
  if (isInTerminal) stderr.write(questions[0]!);
  const lines = createInterface({
    input: stdin,
    output: isSecret ? silent : stderr,
    terminal: isInTerminal,
  });
  try {
    for await (const line of lines) {
      if (answers.push(line) === questions.length) return answers;
      if (isInTerminal) stderr.write(`${isSecret ? '\n' : ''}${questions[answers.length]}`);
    }
  } finally {
    lines.close();
    if (isInTerminal && isSecret) stderr.write('\n');
  }
  throw themisError('INVALID_FIELD', {
    message: `no answer to: ${questions[answers.length]!.trim()}`,
  });
}
