import { withClient, type ConnectionFlags } from '../connection.ts';
import type { Setup } from './index.ts';
import { withUrl } from './login.ts';

export const setupRestoreMetadata: Setup = (command, terminal) => {
  withUrl(command).action((flags: ConnectionFlags) =>
    withClient(flags, terminal, async (client) => {
      const { store, version } = await client.request<{ store: string; version: number }>(
        'POST',
        '/api/admin/metadata/restore',
      );
      terminal.stdout.write(
        `Version ${version} of the cluster metadata was restored to ${store}.\n`,
      );
    }),
  );
};
