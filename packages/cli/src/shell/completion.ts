import { reservedWords } from '@themisdb/aql';
import { commandNames } from './commands.ts';

/**
 * Completes the last word of the line and returns [candidates, the word they replace]. The function
 * library is slow to load, so it is loaded on first use.
 */
export async function completions(
  line: string,
  collections: readonly string[],
): Promise<[string[], string]> {
  if (line.startsWith('.') && !line.includes(' ')) {
    return [commandNames.filter((command) => command.startsWith(line)), line];
  }
  const word = /[A-Za-z0-9_:-]*$/.exec(line)![0];
  if (word === '') return [[], ''];
  const { functionTable } = await import('@themisdb/expression');
  const upper = word.toUpperCase();
  const matches = [
    ...collections.filter((name) => name.startsWith(word)),
    ...reservedWords.filter((name) => name.startsWith(upper)).map((name) => `${name} `),
    ...[...functionTable.keys()].filter((name) => name.startsWith(upper)).map((name) => `${name}(`),
  ];
  return [matches, word];
}
