import { setTimeout as sleep } from 'node:timers/promises';
import { damageFindings, type IncidentsBody } from '@themisdb/protocol';
import { withClient } from '../connection.ts';
import { findingText } from '../doctor/examine.ts';
import { plural } from '../render/words.ts';
import { exitCodes } from '../terminal.ts';
import type { Setup } from './index.ts';
import { withUrl } from './login.ts';

const pollMs = 250;

export const setupScrub: Setup = (command, terminal, fail) => {
  withUrl(command)
    .addHelpText(
      'after',
      `
Each node reads its files at the rate of store.scrubBytesPerSecond, and goes on if this command is interrupted.
The exit code is 1 if damage remains, or if a node does not finish.`,
    )
    .action((flags: { readonly url?: string }) =>
      withClient(flags, terminal, async (client) => {
        const first = await client.request<IncidentsBody>('POST', '/api/admin/scrub');
        let last = first;
        while (last.nodes.some((node) => node.is_scrubbing)) {
          await sleep(pollMs);
          last = await client.request<IncidentsBody>('GET', '/api/admin/incidents');
        }
        const unfinished = [...last.unreachable];
        for (const { id, scrubbed_ms = 0, repairs, damage } of last.nodes) {
          const before = first.nodes.find((node) => node.id === id);
          if (before === undefined || scrubbed_ms <= (before.scrubbed_ms ?? 0)) {
            unfinished.push(id);
            continue;
          }
          const repaired =
            repairs > before.repairs
              ? `; it has repaired ${plural(repairs - before.repairs, 'range')}`
              : '';
          terminal.stdout.write(
            `Node ${id} is ${damage.length > 0 ? 'damaged' : 'intact'}${repaired}.\n`,
          );
        }
        const findings = last.nodes.flatMap(damageFindings);
        terminal.stdout.write(findings.map(findingText).join(''));
        for (const id of unfinished)
          terminal.stderr.write(`Node ${id} did not finish; see its log.\n`);
        if (findings.length + unfinished.length > 0) fail(exitCodes.failed);
      }),
    );
};
