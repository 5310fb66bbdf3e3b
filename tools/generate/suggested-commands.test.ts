import { expect, test } from 'vitest';
import { makeProgram } from '../../packages/cli/src/bin/main.ts';
import { processTerminal } from '../../packages/cli/src/terminal.ts';
import { files, isTest, read, readJson } from '../../packages/tidy/src/workspace.ts';

const paths = ['docs', 'packages', 'apps', 'examples', 'deploy']
  .flatMap((folder) => files(folder, (name) => /\.(md|tsx?|yaml|txt|service)$/.test(name)))
  .filter((path) => !isTest(path))
  .concat('README.md', 'CONTRIBUTING.md');

/** Returns the matches in all messages and pages that fail a check. */
function invalid(pattern: RegExp, isValid: (...groups: string[]) => boolean): string[] {
  const found = paths.flatMap((path) =>
    [...read(path).matchAll(pattern)].map((match) => ({ path, match })),
  );
  expect(found.length).toBeGreaterThan(20);
  return found
    .filter(({ match }) => !isValid(...match.slice(1)))
    .map(({ path, match }) => `${path}: ${match[0]}`);
}

/** Words that follow the name of the program, but are not meant as a command. */
const prose = /^(command|client|backup wrote)\b/;

test('every suggested command exists, with its action and its flags', async () => {
  const { commands } = await makeProgram(processTerminal(), () => undefined);
  const helps = new Map(
    commands.map((command) => {
      let help = '';
      command.configureOutput({ writeOut: (text) => (help += text) }).outputHelp();
      return [
        command.name(),
        new Set([...help.split(/[^\w-]+/), ...command.options.map(({ long }) => long)]),
      ];
    }),
  );
  const suggestion =
    /themisdb (?<!(?:[\w/@.=:-]|from |--[a-z-]+ )themisdb )([a-z][a-z-]*)((?: (?!themisdb )[^\s`'"|;#,()&]+)*)/g;
  const wrong = invalid(suggestion, (name, rest) => {
    const command = commands.find((each) => each.name() === name);
    if (prose.test(name + rest)) return true;
    if (command === undefined) return false;
    const action =
      command.registeredArguments[0]?.name() === 'action'
        ? /(?<=^ )[a-z][a-z-]*(?= |$)/.exec(rest)
        : null;
    return [...(action ?? []), ...(rest.match(/(?<= )--[a-z][a-z\d-]*/g) ?? [])].every((word) =>
      helps.get(name)!.has(word),
    );
  });
  expect(wrong).toEqual([]);
});

test('every suggested npm script exists', () => {
  const manifests = [
    'package.json',
    ...['apps', 'examples'].flatMap((folder) => files(folder, (name) => name === 'package.json')),
  ];
  const scripts = manifests.flatMap((path) =>
    Object.keys((readJson(path) as { scripts?: object }).scripts ?? {}),
  );
  expect(invalid(/npm run ([a-z][\w:-]*\w)/g, (name) => scripts.includes(name))).toEqual([]);
});
