import type { ThemisClient } from '@themisdb/client';
import { signatureRefused, themisError } from '@themisdb/protocol';
import { Progress } from '../render/progress.ts';
import { progressSink, type Terminal } from '../terminal.ts';
import { balanceText, type Balance } from './balance-text.ts';

export const balancePath = '/api/admin/rebalance';
const pollMs = 250;

/**
 * Shows progress until all moves have finished. The cluster runs the moves, so they continue if this is
 * interrupted.
 */
export async function untilBalanced(client: ThemisClient, terminal: Terminal): Promise<void> {
  const progress = new Progress(progressSink(terminal), 'entities');
  let problem: string | undefined;
  for (;;) {
    const balance = await client.request<Balance>('GET', balancePath);
    if (balance.state === 'balanced' || balance.state === 'paused') {
      progress.end();
      terminal.stdout.write(balanceText(balance));
      return;
    }
    // Retrying cannot fix a rejected signature.
    if (balance.problem?.includes(signatureRefused) === true) {
      progress.end();
      throw themisError('SIGNATURE_INVALID', { message: balance.problem });
    }
    if (balance.problem !== undefined && balance.problem !== problem)
      terminal.stderr.write(`\n${balance.problem}\n`);
    problem = balance.problem;
    const { entities = 0, done } = balance.progress ?? {};
    progress.update(entities, done);
    await new Promise((resolve) => setTimeout(resolve, pollMs));
  }
}
