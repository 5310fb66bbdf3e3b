import { columnTypeText } from '@themisdb/protocol';
import { parseJson, themisError, type CollectionChangeBody } from '@themisdb/protocol';
import { connect, withClient, type ConnectionFlags } from '../connection.ts';
import type { Setup } from './index.ts';
import { withUrl } from './login.ts';

export const setupAlter: Setup = (command, terminal) => {
  withUrl(command)
    .option('-n, --namespace <name>', 'namespace of the collection')
    .addHelpText(
      'after',
      `
The change is a JSON object with any of: name, addColumns, dropColumns, renameColumns, alterColumns,
addForeignKeys, foreignKeys, schema, retention. The change is applied completely or not at all.

Examples:
  $ npx themisdb alter people '{"renameColumns": {"mail": "email"}, "dropColumns": ["fax"]}'
  $ npx themisdb alter people '{"name": "customers"}'`,
    )
    .action(async (name: string, text: string, flags: ConnectionFlags) => {
      const change = parseJson(text) as CollectionChangeBody;
      const client = connect(flags, terminal);
      try {
        const altered = await client.collection(name).alter(change);
        const columns = altered.columns?.map(
          (column) => `${column.name} ${columnTypeText(column)}`,
        );
        terminal.stdout.write(
          `altered ${altered.name}${columns ? ` (${columns.join(', ')})` : ''}\n`,
        );
      } finally {
        await client.close();
      }
    });
};

export const setupColocate: Setup = (command, terminal) => {
  withUrl(command).action(async (name: string, flags: ConnectionFlags) => {
    const client = connect(flags, terminal);
    try {
      await client.namespace(name).colocate();
    } finally {
      await client.close();
    }
    terminal.stdout.write(`the namespace ${name} is co-located\n`);
  });
};

export const setupDropNamespace: Setup = (command, terminal) => {
  withUrl(command)
    .option('--yes', 'confirm that all data of the namespace is to be deleted', false)
    .action(async (name: string, flags: ConnectionFlags & { readonly yes: boolean }) => {
      if (!flags.yes)
        throw themisError('INVALID_FIELD', {
          message: `this deletes all data of the namespace ${name}; add --yes to confirm`,
        });
      const client = connect(flags, terminal);
      try {
        await client.dropNamespace(name);
      } finally {
        await client.close();
      }
      terminal.stdout.write(`dropped the namespace ${name}\n`);
    });
};

export const setupCreateIndex: Setup = (command, terminal) => {
  withUrl(command)
    .option('-n, --namespace <name>', 'namespace of the collection', 'default')
    .option('--name <name>', 'name of the index')
    .option('--unique', 'refuse duplicate values', false)
    .action(
      (
        name: string,
        fields: string[],
        flags: ConnectionFlags & { readonly name?: string; readonly unique: boolean },
      ) =>
        withClient(flags, terminal, async (client) => {
          const spec = {
            fields,
            unique: flags.unique,
            ...(flags.name !== undefined && { name: flags.name }),
          };
          const index = await client.collection(name).createIndex(spec);
          terminal.stdout.write(`the index ${index.name} of ${name} is ready\n`);
        }),
    );
};
