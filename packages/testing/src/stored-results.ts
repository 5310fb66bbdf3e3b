// SQL scripts carry PostgreSQL's results, in lines that start with `-->`. A test writes the results of ThemisDB
// into the script and expects the same text. A system test does the same with a live PostgreSQL, and updates the
// file if vitest runs with `--update`.

const resultLine = /^-->.*\n/gm;

export function withoutResults(script: string): string {
  return script.replace(resultLine, '');
}

/** Runs the entries of a script in order, and returns the script with the results below each entry. */
export async function withResults(
  script: string,
  entryEnd: string,
  run: (entry: string) => readonly string[] | Promise<readonly string[]>,
): Promise<string> {
  let text = '';
  let entry = '';
  for (const line of withoutResults(script).trimEnd().split('\n')) {
    text += `${line}\n`;
    if (line === '' || line.startsWith('--')) continue;
    entry += `${line}\n`;
    if (!line.endsWith(entryEnd)) continue;
    for (const result of await run(entry.slice(0, -entryEnd.length - 1).trim()))
      text += `--> ${result}`.trimEnd() + '\n';
    entry = '';
  }
  if (entry !== '')
    throw new SyntaxError(`The last entry does not end with "${entryEnd}": ${entry}`);
  return text;
}
