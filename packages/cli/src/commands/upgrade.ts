import { withClient } from '../connection.ts';
import { alignColumns } from '../render/columns.ts';
import type { Setup } from './index.ts';
import { withUrl } from './login.ts';

interface Upgrade {
  readonly cluster_version: number;
  readonly nodes: readonly {
    readonly id: number;
    readonly version?: string;
    readonly newest_cluster_version?: number;
  }[];
}

const path = '/api/admin/upgrade';

export const setupUpgrade: Setup = (command, terminal) => {
  withUrl(command)
    .addHelpText(
      'after',
      `
Restart the nodes with the new release, one at a time. They keep writing the formats of the previous release, so
each of them can still be rolled back. "finalize" enables the new formats, and cannot be undone.`,
    )
    .action(async (action: string | undefined, flags: { readonly url?: string }) => {
      if (action !== undefined && action !== 'status' && action !== 'finalize')
        command.error(`error: no such action: ${action}; allowed: status, finalize`);
      await withClient(flags, terminal, async (client) => {
        const upgrade = await (action === 'finalize'
          ? client.request<Upgrade>('POST', `${path}/finalize`)
          : client.request<Upgrade>('GET', path));
        const rows = upgrade.nodes.map(({ id, version, newest_cluster_version: newest }) => [
          String(id),
          version ?? 'not reachable',
          String(newest ?? ''),
        ]);
        terminal.stdout.write(
          alignColumns([['node', 'release', 'newest cluster version'], ...rows]),
        );
        terminal.stdout.write(
          `The cluster version is ${upgrade.cluster_version}.${nextStep(upgrade)}\n`,
        );
      });
    });
};

function nextStep({ cluster_version: active, nodes }: Upgrade): string {
  const upgraded = nodes.filter(({ newest_cluster_version: newest = 0 }) => newest > active);
  if (upgraded.length === 0) return '';
  return upgraded.length < nodes.length
    ? ` ${upgraded.length} of ${nodes.length} nodes run the new release.`
    : ' All nodes run the new release: complete the upgrade with themisdb upgrade finalize.';
}
