import type { makeProgram } from '../../packages/cli/src/bin/main.ts';

// Derived from the program, because the command line has its own version of commander.
type Command = Awaited<ReturnType<typeof makeProgram>>;
type Option = Command['options'][number];

/** A flag that this many commands share is described only once. */
const commonUsesMin = 7;

/** docs/reference/command-line.md, from the definitions of the commands. */
export function commandLinePage(program: Command): string {
  const common = commonOptions(program.commands);
  const groups = new Set(program.commands.map((command) => command.helpGroup()));
  return `# Command line

<!-- Generated from the command definitions by \`UPDATE_DOCS=1 npx vitest run tools/generate\`. -->

Run each command as \`npx themisdb COMMAND\`; \`themis\` and \`themis-admin\` are aliases of \`themisdb\`. Add \`--help\` for
details and examples.

Data goes to standard output, while progress, notes and errors go to standard error. Set \`NO_COLOR\` to turn colours off.

| Exit code | Meaning |
| --- | --- |
| 0 | Success. |
| 1 | Failure. \`import\` also returns 1 if any record was rejected. |
| 2 | Usage error: an unknown command or flag, an invalid value, or an invalid configuration. |
| 3 | \`doctor\` found warnings, but no critical problem. \`verify-shards\` or \`audit\` found no fault, but could not check everything. |
| 70 | A bug in ThemisDB: an invariant was violated. The log has the details. Acknowledged writes are safe. |
| 74 | The node cannot continue: its disk failed, or its replica lost data that it had acknowledged. The log has the details. On restart, the node repairs what it can. |
| 130 | Interrupted by Ctrl-C. |

## Common flags

${flagTable(common)}
${[...groups].map((group) => groupText(group, program.commands, common)).join('')}`;
}

/** Returns the options that many commands have in the same words. */
function commonOptions(commands: readonly Command[]): Option[] {
  const all = commands.flatMap((command) => command.options);
  return all.filter((option) => {
    const equal = all.filter((other) => rowOf(other) === rowOf(option));
    return equal[0] === option && equal.length >= commonUsesMin;
  });
}

function groupText(group: string, commands: readonly Command[], common: readonly Option[]): string {
  const members = commands.filter((command) => command.helpGroup() === group);
  return `## ${group.replace(/:$/, '')}\n\n${members.map((each) => section(each, common)).join('')}`;
}

function section(command: Command, common: readonly Option[]): string {
  const isStart = command.name() === 'start';
  const isCommon = (option: Option): boolean => common.map(rowOf).includes(rowOf(option));
  const options = command.options.filter((option) => !isStart || option.long === '--config');
  const own = options.filter((option) => !isCommon(option));
  const shared = options.filter(isCommon).map(({ long }) => `\`${long}\``);
  const takenArguments = command.usage().replace('[options]', '').trim();
  const summary = [
    command.description(),
    takenArguments && `Arguments: \`${takenArguments}\`.`,
    shared.length > 0 && `[Common flags](#common-flags): ${shared.join(', ')}.`,
    isStart && 'Every [setting](configuration.md) is a flag as well: `themisdb start --port 9090`.',
  ].filter(Boolean);
  const flags = own.length > 0 ? `${flagTable(own)}\n` : '';
  return `### themisdb ${command.name()}\n\n${summary.join('\n')}\n\n${flags}`;
}

function flagTable(options: readonly Option[]): string {
  return `| Flag | Meaning |\n|---|---|\n${options.map(rowOf).join('\n')}\n`;
}

function rowOf(option: Option): string {
  return `| \`${option.flags.replaceAll('|', '\\|')}\` | ${meaning(option)} |`;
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
