import { connect, withConnection, type ConnectionFlags } from '../connection.ts';
import { fileTarget, streamTarget } from '../output/target.ts';
import { typeDeclarations } from '../types/type-declarations.ts';
import type { Setup } from './index.ts';
import { dataStream } from '../clean-output.ts';

interface TypesFlags extends ConnectionFlags {
  readonly output?: string;
}

export const setupTypes: Setup = (command, terminal) => {
  withConnection(command)
    .option('-o, --output <file>', 'file to write (default: standard output)')
    .addHelpText(
      'after',
      `
Examples:
  $ npx themisdb types -o db.ts

  import type { Schema } from './db.ts';
  const client = new ThemisClient<Schema>(url);`,
    )
    .action(async (flags: TypesFlags) => {
      const client = connect(flags, terminal);
      try {
        const text = typeDeclarations(await client.collections());
        const { output } = flags;
        const target =
          output === undefined ? streamTarget(dataStream(terminal)) : await fileTarget(output);
        await target.write(text);
        await target.finish();
      } finally {
        await client.close();
      }
    });
};
