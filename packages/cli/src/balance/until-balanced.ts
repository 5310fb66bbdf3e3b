import { hasCode } from '@themisdb/base';
import type { ThemisClient } from '@themisdb/client';
import { signatureRefused, themisError } from '@themisdb/protocol';
import { Progress } from '../render/progress.ts';
import { progressSink, type Terminal } from '../terminal.ts';
import { balanceText, type Balance } from './balance-text.ts';

export const balancePath = '/api/admin/rebalance';
const pollMs = 250;

/**
 * Shows progress until all moves have finished, and returns the final state. The cluster runs the moves,
 * so they continue if the command is interrupted.
 *
 * @param isPlaced Given for a change of members, which neither waits for the job that moves ranges nor fails with it.
 * @throws MOVE_REFUSED if the moves are paused, or if a job that was seen running has been canceled.
 */
export async function untilBalanced(
  client: ThemisClient,
  terminal: Terminal,
  started?: Balance,
  isPlaced?: () => Promise<boolean>,
): Promise<Balance> {
  const progress = new Progress(progressSink(terminal), 'entities');
  let problem: string | undefined;
  let replicasLeft: number | undefined;
  let awaited = runningJobOf(started);
  try {
    for (; ; await new Promise((resolve) => setTimeout(resolve, pollMs))) {
      const balance = await client.request<Balance>('GET', balancePath).catch(statusDuringElection);
      if (isPlaced === undefined) awaited ??= runningJobOf(balance);
      mustBeAbleToFinish(balance, awaited);
      if (balance.state === 'balanced') return balance;
      const movesOnlyRanges = runningJobOf(balance) !== undefined && balance.replicas.length === 0;
      if (movesOnlyRanges && (await isPlaced?.()) === true) return balance;
      if (balance.problem !== undefined && balance.problem !== problem)
        terminal.stderr.write(`\n${balance.problem}\n`);
      problem = balance.problem;
      if (balance.progress !== undefined && isPlaced === undefined)
        progress.update(balance.progress.entities, balance.progress.done);
      else if (balance.replicas.length > 0 && balance.replicas.length !== replicasLeft)
        terminal.stderr.write(
          `replicas still to place: ${(replicasLeft = balance.replicas.length)}\n`,
        );
    }
  } finally {
    progress.end();
  }
}

/** Like `untilBalanced`, and prints the final state. */
export async function reportBalanced(
  client: ThemisClient,
  terminal: Terminal,
  started?: Balance,
): Promise<void> {
  terminal.stdout.write(balanceText(await untilBalanced(client, terminal, started)));
}

function runningJobOf(balance: Balance | undefined): number | undefined {
  const job = balance?.job;
  return job === undefined || job.state === 'done' || job.state === 'cancelled'
    ? undefined
    : job.id;
}

function mustBeAbleToFinish(
  { state, problem, job, ranges, replicas }: Balance,
  awaited: number | undefined,
): void {
  // Retrying cannot fix a rejected signature.
  if (problem?.includes(signatureRefused) === true)
    throw themisError('SIGNATURE_INVALID', { message: problem });
  if (state === 'paused')
    throw themisError('MOVE_REFUSED', {
      message: `moving is paused, with ${ranges.length} ranges and ${replicas.length} replicas left: run themisdb rebalance resume`,
    });
  if (job === undefined || awaited === undefined) return;
  if (job.id === awaited ? job.state === 'cancelled' : job.type === 'undo')
    throw themisError('MOVE_REFUSED', { message: `job ${awaited} was canceled or undone` });
}

/**
 * Converts an error that was caused by a leader election into a temporary status, because the moves continue
 * once a new manager is elected. Any other error is rethrown.
 */
function statusDuringElection(error: unknown): Balance {
  if (!hasCode(error, 'NO_LEADER', 'NOT_LEADER', 'UNKNOWN_OUTCOME', 'REQUEST_TIMEOUT')) throw error;
  return {
    state: 'stuck',
    problem: error.message,
    ranges: [],
    replicas: [],
    leaving: [],
    suggestions: [],
  };
}
