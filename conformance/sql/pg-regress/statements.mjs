// Splits a script of psql into statements.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { sqlTokens } from '../../../packages/sql/dist/index.js';

/**
 * A script of an extension is named `extension/script`. Yields each statement as `{text, input}`. COPY from a file of the suite becomes COPY FROM STDIN. Commands of psql are
 * skipped, and so are the statements that need its variables.
 */
export function* statementsOf(suite, script) {
  const [name, extension] = script.split('/').reverse();
  const folder = extension === undefined ? suite : join(suite, '../../../contrib', extension);
  let rest = readFileSync(join(folder, 'sql', `${name}.sql`), 'utf8');
  let file;
  const variables = new Set(rest.match(/(?<=^\\(?:set|getenv) )\w+/gm));
  while (rest !== '') {
    const { start, end, isCommand } = nextStatement(rest);
    let text = rest.slice(start, end).replaceAll('\\;', ';');
    const lineEnd = rest.indexOf('\n', end) + 1 || rest.length;
    const command = isCommand ? rest.slice(end, lineEnd) : '';
    rest = rest.slice(isCommand || /^copy\b[^]*\bstdin\b/i.test(text) ? lineEnd : end + 1);
    if (command.startsWith('\\set filename')) file = /'\/(data\/.*)'/.exec(command)?.[1];
    if (command.startsWith('\\gset'))
      for (const [, each] of text.matchAll(/\bas (\w+)/gi)) variables.add(each);
    let input;
    if (/^\\?copy\b[^]*\bfrom stdin\b/i.test(text || command)) {
      input = /^(?:(?!^(?:copy|select|--)\s)[^])*?^\\\.\n/im.exec(rest)?.[0] ?? '';
      rest = rest.slice(input.length);
    } else if (file !== undefined && /^copy .* from :'filename'/i.test(text)) {
      input = readFileSync(join(folder, file), 'utf8');
      text = text.replace(":'filename'", 'STDIN');
    }
    const [, table, data] = /^\\copy (\w+) from '(data\/.*)'/.exec(command) ?? [];
    if (data !== undefined)
      [text, input] = [`COPY ${table} FROM STDIN`, readFileSync(join(folder, data), 'utf8')];
    const used = [...text.matchAll(/(?<!:):['"]?(\w+)/g)];
    if (text !== '' && !used.some(([, each]) => variables.has(each))) yield { text, input };
  }
}

function nextStatement(text) {
  let [start, depth, blocks, previous] = [undefined, 0, 0, ''];
  for (const token of sqlTokens(text)) {
    const word = token.text.toLowerCase();
    start ??= token.start;
    depth += Number(word === '(') - Number(word === ')');
    // The body of a function can be a block of statements.
    if (word === 'atomic' || (blocks > 0 && word === 'case')) blocks++;
    if (blocks > 0 && word === 'end') blocks--;
    const isCommand = word === '\\' && text[token.start + 1] !== ';';
    if (isCommand || (word === ';' && previous !== '\\' && depth <= 0 && blocks === 0))
      return { start, end: token.start, isCommand };
    previous = word;
  }
  return { start: start ?? text.length, end: text.length, isCommand: false };
}
