import type { makeProgram } from '../../packages/cli/src/bin/main.ts';

// Derived from the program, because the command line has its own version of commander.
type Command = Awaited<ReturnType<typeof makeProgram>>;
type Option = Command['options'][number];

/** docs/reference/command-line.md, from the definitions of the commands. */
export function commandLinePage(program: Command): string {
  return `# Command line

Generated from the command definitions by \`UPDATE_DOCS=1 npx vitest run tools/generate\`.

Run each command as \`npx themisdb COMMAND\`; \`themis\` and \`themis-admin\` are aliases of \`themisdb\`. Add \`--help\` for
details and examples. In this repository, \`npm start\` builds everything and runs \`npx themisdb start\`. Pass flags to it after
\`--\`.

Data goes to standard output, while progress, notes and errors go to standard error. Progress is updated in place on a
terminal, and written as plain lines elsewhere. Set \`NO_COLOR\` to turn colours off. If you mistype a command or flag, the
error suggests a correction.

| Exit code | Meaning |
| --- | --- |
| 0 | Success. |
| 1 | Failure. \`import\` also returns 1 if any record was rejected. |
| 2 | Usage error: an unknown command or flag, an invalid value, or an invalid configuration. |
| 3 | \`doctor\` found warnings, but no critical problem. |
| 70 | A bug in ThemisDB: an invariant was violated. The log has the details. Acknowledged writes are safe. |
| 74 | The node cannot continue: its disk failed, or its replica lost data that it had acknowledged. The log has the details. On restart, the node repairs what it can. |
| 130 | Interrupted by Ctrl-C. |

${program.commands.map(section).join('\n')}`;
}

function section(command: Command): string {
  const rows = command.options
    .filter((option) => command.name() !== 'start' || option.long === '--config')
    .map((option) => `| \`${option.flags.replaceAll('|', '\\|')}\` | ${meaning(option)} |`);
  const after =
    command.name() === 'start'
      ? '\nEvery setting of [configuration.md](configuration.md) is a flag as well: `themisdb start --port 9090`.\n'
      : '';
  return `## themisdb ${command.name()}

\`themisdb ${command.name()} ${command.usage()}\`

${command.description()}

| Flag | Meaning |
| --- | --- |
${rows.join('\n')}
${after}`;
}

function meaning(option: Option): string {
  const { description, argChoices, defaultValue } = option;
  const choices = argChoices === undefined ? '' : ` One of: ${argChoices.join(', ')}.`;
  const hasDefault =
    defaultValue !== undefined && defaultValue !== false && String(defaultValue) !== '';
  const preset = hasDefault ? ` Default: ${String(defaultValue)}.` : '';
  return `${sentence(description)}${choices}${preset}`;
}

function sentence(text: string): string {
  const capital = text.charAt(0).toUpperCase() + text.slice(1);
  return capital.endsWith('.') ? capital : `${capital}.`;
}
