import { ask } from '../ask.ts';
import { withClient } from '../connection.ts';
import { ClusterFolder } from '../secure/cluster-folder.ts';
import type { Setup } from './index.ts';
import { withUrl } from './login.ts';

export interface Revocations {
  readonly revocations: readonly { readonly serial_number: string; readonly revoked: string }[];
}

export const setupCrl: Setup = (command, terminal) => {
  withUrl(command)
    .addHelpText(
      'after',
      `
The folder is the one that "themisdb secure" has created. The lists are valid for 30 days.

Example:
  $ npx themisdb crl shop`,
    )
    .action(async (path: string, flags: { readonly url?: string }) => {
      const passphrase = await ask(terminal, `Passphrase of ${path}/ca: `, { isSecret: true });
      const folder = ClusterFolder.open(path, passphrase.trim());
      await withClient(flags, terminal, async (client) => {
        const { revocations } = await client.request<Revocations>('GET', '/api/admin/revocations');
        folder.writeRevocations(
          revocations.map(({ serial_number: serial, revoked }) => ({
            serial,
            revokedMs: Date.parse(revoked),
          })),
        );
        terminal.stdout.write(
          `${path}/crl.pem is written; revoked certificates: ${revocations.length}\n`,
        );
      });
    });
};
