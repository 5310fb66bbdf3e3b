import { Option } from 'commander';
import { connectToPostgres } from '@themisdb/server';
import { Migration, type MigrateFlags } from '../migrate/migration.ts';
import { onInterrupt } from '../interrupt.ts';
import { exitCodes } from '../terminal.ts';
import type { Setup } from './index.ts';

export const setupMigrate: Setup = (command, terminal, fail) => {
  command
    .addOption(
      new Option(
        '--from <url>',
        'the PostgreSQL database, which the ThemisDB server must also reach',
      ).makeOptionMandatory(),
    )
    .option('--to <url>', 'the ThemisDB database', 'postgres://postgres@127.0.0.1:8080/default')
    .option(
      '--name <name>',
      'the name of the publication, the slot and the subscription',
      'themisdb_migrate',
    )
    .option('--skip-unsupported', 'leave out the objects that cannot be moved', false)
    .option(
      '--full-identity',
      'set REPLICA IDENTITY FULL on source tables without a primary key',
      false,
    )
    .addOption(
      new Option('--check', 'only report what cannot be moved').conflicts(['finish', 'abort']),
    )
    .addOption(
      new Option(
        '--finish',
        'after writes have stopped: compare checksums, set the sequences and stop following',
      ).conflicts('abort'),
    )
    .option(
      '--ignore-schema-changes',
      'finish although the schema of PostgreSQL has changed',
      false,
    )
    .option('--abort', 'stop following, and remove the slot and the publication')
    .addHelpText(
      'after',
      `
The server keeps following after this command has ended. Run it again at any time to see the progress.

Examples:
  $ npx themisdb migrate --from postgres://app@old-host/shop
  $ npx themisdb migrate --from postgres://app@old-host/shop --finish`,
    )
    .action(async (flags: MigrateFlags) => {
      if (!/^[a-z][a-z\d_]{0,62}$/.test(flags.name))
        command.error(
          `error: the name "${flags.name}" may have only lower case letters, digits and underscores`,
          { exitCode: 2 },
        );
      const stop = new AbortController();
      const release = onInterrupt(() => stop.abort());
      const connect = (url: string): ReturnType<typeof connectToPostgres> =>
        connectToPostgres(url, stop.signal, false);
      try {
        const [source, target] = [await connect(flags.from), await connect(flags.to)];
        await new Migration({
          flags,
          source,
          target,
          connect,
          say: (line) => void terminal.stdout.write(`${line}\n`),
        }).run();
      } catch (error) {
        if (!stop.signal.aborted) throw error;
        terminal.stderr.write(
          'interrupted; run the command again to continue, or with --abort to end the migration\n',
        );
        fail(exitCodes['interrupted']!);
      } finally {
        release();
        stop.abort();
      }
    });
};
