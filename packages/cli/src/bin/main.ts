import { Command, CommanderError } from 'commander';
import { hasCode, InvariantError, isThemisError } from '@themisdb/base';
import { version } from '@themisdb/protocol';
import { commandGroups } from '../commands/index.ts';
import { DataFlag } from '../data-folder.ts';
import { reportError } from '../report-error.ts';
import { exitCodes, type Terminal } from '../terminal.ts';
import { withCleanOutput } from '../clean-output.ts';

/**
 * Runs one command. Errors are written to the terminal's standard error instead of being thrown.
 *
 * @param args The command line, without the program name.
 * @param given The streams and environment variables that the command uses.
 * @returns The exit code.
 * @example
 * process.exitCode = await main(['export', 'films'], terminal);
 */
export async function main(args: readonly string[], given: Terminal): Promise<number> {
  const terminal = withCleanOutput(given);
  let exitCode: number = exitCodes.ok;
  const fail = (code: number): void => {
    exitCode = code;
  };
  const dataFlag = new DataFlag();
  const program = await makeProgram(terminal, fail, args.slice(0, 2), dataFlag);
  // What follows `--` belongs to another program.
  const end = args.includes('--') ? args.indexOf('--') : args.length;
  const isVerbose = args.slice(0, end).includes('--verbose');
  try {
    try {
      await program.parseAsync(
        args.filter((arg, i) => arg !== '--verbose' || i > end),
        { from: 'user' },
      );
    } finally {
      await dataFlag.served?.close();
    }
  } catch (error) {
    if (error instanceof CommanderError)
      return error.exitCode === 0 ? exitCodes.ok : exitCodes.usage;
    reportError(terminal, error, { isVerbose });
    const hint = hasCode(error, 'CONNECTION_FAILED') ? dataFlag.hint() : undefined;
    if (hint !== undefined) terminal.stderr.write(`${hint}\n`);
    if (error instanceof InvariantError) return exitCodes.bug;
    if (!isThemisError(error)) return exitCodes.failed;
    const isWrongUse = error.code === 'CONFIG_INVALID' || error.code === 'UNSAFE_BIND';
    return isWrongUse ? exitCodes.usage : exitCodes.failed;
  }
  return exitCode;
}

/**
 * Builds the command tree, loading flags only for the commands in `wanted` (default: all). The reference
 * page is also generated from this tree.
 */
export async function makeProgram(
  terminal: Terminal,
  fail: (code: number) => void,
  wanted?: readonly string[],
  dataFlag: DataFlag = new DataFlag(),
): Promise<Command> {
  const program = new Command('themisdb')
    .description('ThemisDB: SQL with live queries, from one folder to a cluster.')
    .version(version)
    .configureHelp({ subcommandTerm: (command) => command.name() })
    .showHelpAfterError('(run with --help for usage)')
    .showSuggestionAfterError()
    .exitOverride()
    .configureOutput({
      writeOut: (text) => void terminal.stdout.write(text),
      writeErr: (text) => void terminal.stderr.write(text),
    })
    .addHelpText(
      'after',
      '\nRun themisdb COMMAND --help to see its flags. Add --verbose to print stack traces for errors.\n' +
        'The commands themis and themis-admin are aliases of themisdb.',
    );
  for (const [heading, commands] of Object.entries(commandGroups)) {
    program.commandsGroup(`${heading}:`);
    for (const [name, { usage, description, load, signs, takesFolder }] of Object.entries(
      commands,
    )) {
      const command = program.command(usage).description(description);
      command.exitOverride().copyInheritedSettings(program);
      if (wanted?.includes(name) === false) continue;
      (await load())(command, { ...terminal, folderPort: () => dataFlag.served?.port }, fail);
      if (takesFolder !== undefined) dataFlag.addTo(command, takesFolder === 'on demand');
      if (signs === true) (await import('../operator-key.ts')).withOperator(command, terminal);
    }
  }
  program.commandsGroup('Help:').helpCommand(true);
  return program;
}
