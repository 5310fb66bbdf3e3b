// Counts the sequential round trips between nodes for which a client waits. The proxies hold all bytes until every node is
// idle, and then pass them on together. Two such steps are a round trip, however busy the machine is.
import { readdirSync, readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import type { ThemisCluster } from '../../../harness/themis-cluster.ts';

/** The nodes are idle once no thread has been seen at work in so many samples, a millisecond apart. */
const idleSamples = 5;

export async function countRoundTrips(
  { network, nodes }: ThemisCluster,
  send: () => Promise<unknown>,
): Promise<number> {
  const pids = nodes.map(({ pid }) => pid!);
  network!.cutAll();
  const request = { isDone: false };
  const sending = send().finally(() => (request.isDone = true));
  const count = async (): Promise<number> => {
    for (let steps = 0; ; steps++) {
      await untilIdle(pids);
      if (request.isDone) return Math.ceil(steps / 2);
      network!.heal();
      network!.cutAll();
    }
  };
  try {
    return (await Promise.all([count(), sending]))[0];
  } finally {
    network!.heal();
  }
}

async function untilIdle(pids: readonly number[]): Promise<void> {
  for (let quiet = 0; quiet < idleSamples; quiet = pids.some(isAtWork) ? 0 : quiet + 1)
    await sleep(1);
}

/** Whether a thread of the process runs, wants to run, or waits for the disk. */
function isAtWork(pid: number): boolean {
  return readdirSync(`/proc/${pid}/task`).some((task) =>
    /\) [RD] /.test(readFileSync(`/proc/${pid}/task/${task}/stat`, 'latin1')),
  );
}
