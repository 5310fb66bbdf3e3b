import { createHash } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { until, type StartedCluster } from './started-cluster.ts';

const backdated = (line: string): string => line.replace('"time":"2', '"time":"1');

/**
 * Each case consists of a node, an edit to its audit log, and the expected report. Successive edits to
 * one node move towards the start of the log, so that each becomes the first fault in it.
 */
const tamperings: readonly [number, (lines: string[]) => string[], string][] = [
  [1, (lines) => lines.slice(0, 2), '(the end|entry 3) is missing'],
  // Detected by the chain head that other nodes keep, or by the node's next entry, whichever comes first.
  [2, (lines) => chained(lines.with(1, backdated(lines[1]!))), 'was changed'],
  [3, (lines) => lines.with(4, backdated(lines[4]!)), 'entry 5 .*was changed'],
  [3, (lines) => lines.toSpliced(3, 1), 'entry 4 is missing'],
  [3, (lines) => lines.toSpliced(1, 2, lines[2]!, lines[1]!), 'entry 2 is missing'],
];

/** Edits the audit logs of running nodes, and counts what `themis-admin audit verify` finds. */
export async function tamperWithAudit(cluster: StartedCluster): Promise<void> {
  const admin = cluster.admin();
  await until(async () => {
    const { heads } = await admin.request<{ heads: { node: number; n: number }[] }>(
      'GET',
      '/api/admin/audit/heads',
    );
    return [1, 2, 3].every((id) => heads.some(({ node, n }) => node === id && n > 5));
  });
  await cluster.command(['audit', 'verify']);
  let found = 0;
  for (const [node, change, verdict] of tamperings) {
    const path = `shop/node${node}/data/audit/log.jsonl`;
    writeFileSync(
      join(cluster.folder, path),
      `${change(cluster.read(path).trim().split('\n')).join('\n')}\n`,
    );
    const said = await cluster.command(['audit', 'verify']).then(
      () => '',
      (error: unknown) => (error as { stdout: string }).stdout,
    );
    if (new RegExp(`node ${node} .*${verdict}`).test(said)) found++;
    else console.error(`expected "${verdict}" for node ${node}, got:\n${said}`);
  }
  console.error(`changes to audit logs: ${found} of ${tamperings.length} found`);
  if (found < tamperings.length) process.exitCode = 1;
}

/** Recomputes the hash chain, as a careful attacker would. */
function chained(lines: readonly string[]): string[] {
  let previous = '';
  return lines.map((line) => {
    const forged = JSON.stringify({ ...(JSON.parse(line) as object), previous });
    previous = createHash('sha256').update(forged).digest('base64url');
    return forged;
  });
}
