import { PassThrough } from 'node:stream';
import { expect, test } from 'vitest';
import type { Terminal } from '../terminal.ts';
import { History } from './history.ts';
import { readStatements } from './prompt.ts';

const ctrlC = '\u0003';
const ctrlD = '\u0004';
const ctrlR = '\u0012';
const up = '\u001b[A';
const right = '\u001b[C';
const backspace = '\u007f';

/** Returns the statements that the shell would run if these keys were typed on a terminal. */
async function typed(
  keys: readonly string[],
  history = new History(),
  interrupt = () => false,
): Promise<string[]> {
  const [stdin, stdout] = [new PassThrough(), new PassThrough()];
  stdout.resume();
  const terminal = {
    stdin,
    stdout,
    isInTerminal: true,
    isOutTerminal: true,
  } as unknown as Terminal;
  const statements = readStatements(terminal, {
    history,
    name: () => 'default',
    complete: () => Promise.resolve([[], '']),
    interrupt,
  });
  const type = async (): Promise<void> => {
    for (const key of [...keys, ctrlD]) {
      stdin.write(key);
      await new Promise((resolve) => setImmediate(resolve));
    }
  };
  const typing = type();
  const out: string[] = [];
  for await (const statement of statements) out.push(statement);
  await typing;
  return out;
}

test('Ctrl-C clears the pending input without exiting', async () => {
  expect(await typed(['RETURN 1', ctrlC, 'RETURN 2\r'])).toEqual(['RETURN 2']);
  expect(await typed(['FOR i IN 1..3\r', 'RET', ctrlC, 'RETURN 2\r'])).toEqual(['RETURN 2']);
  expect(await typed([ctrlC, ctrlC, 'RETURN 2\r'])).toEqual(['RETURN 2']);
});

test('↑ brings back a whole query', async () => {
  const query = 'FOR i IN 1..3 RETURN i';
  expect(await typed(['FOR i IN 1..3\r', 'RETURN i\r', up, '\r'])).toEqual([
    'FOR i IN 1..3\nRETURN i',
    query,
  ]);
  expect(await typed(['RETURN 1\r', 'RETURN 2\r', up, up, '\r'])).toEqual([
    'RETURN 1',
    'RETURN 2',
    'RETURN 1',
  ]);
});

test('Ctrl-R finds earlier queries by substring', async () => {
  const make = (): History => {
    const history = new History();
    for (const n of ['1', '21', '3']) history.add(`RETURN ${n}`);
    return history;
  };
  expect(await typed([ctrlR, '1', '\r'], make())).toEqual(['RETURN 21']);
  expect(await typed([ctrlR, '1', ctrlR, '\r'], make())).toEqual(['RETURN 1']);
  expect(await typed(['2', ctrlR, '\r'], make())).toEqual(['RETURN 21']);
  expect(await typed([ctrlR, '1', right, '5', '\r'], make())).toEqual(['RETURN 215']);
  expect(await typed([ctrlR, '1', 'x', backspace, '\r'], make())).toEqual(['RETURN 21']);
});
