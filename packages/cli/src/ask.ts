import { createInterface } from 'node:readline';
import { Writable } from 'node:stream';
import { themisError } from '@themisdb/protocol';
import type { Terminal } from './terminal.ts';
import { rawStream } from './clean-output.ts';

/** Prompts for one line on the terminal, or reads the next line of piped input. */
export async function ask(
  terminal: Terminal,
  question: string,
  options?: { readonly isSecret?: boolean },
): Promise<string> {
  return (await askEach(terminal, [question], options))[0]!;
}

/** Asks several questions with one reader, because a second reader would miss buffered piped input. */
export async function askEach(
  terminal: Terminal,
  questions: readonly string[],
  { isSecret = false }: { readonly isSecret?: boolean } = {},
): Promise<readonly string[]> {
  const replies: string[] = [];
  const { stdin, stderr, isInTerminal } = terminal;
  const silent = new Writable({ write: (_, __, done) => done() });
  if (isInTerminal) stderr.write(questions[0]!);
  const lines = createInterface({
    input: stdin,
    output: isSecret ? silent : rawStream(stderr),
    terminal: isInTerminal,
  });
  try {
    for await (const line of lines) {
      if (replies.push(line) === questions.length) return replies;
      if (isInTerminal) stderr.write(`${isSecret ? '\n' : ''}${questions[replies.length]}`);
    }
  } finally {
    lines.close();
    if (isInTerminal && isSecret) stderr.write('\n');
  }
  throw themisError('INVALID_FIELD', {
    message: `no input for: ${questions[replies.length]!.trim().replace(/:$/, '')}; in a script, write the answer to standard input`,
  });
}
