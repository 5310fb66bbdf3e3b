import { invariants, probes } from '@themisdb/base';
import { withThresholds } from '@themisdb/testing';
import { largeRows } from '../sql/loads.ts';
import { Workloads } from '../work/workloads.ts';
import { Faults } from '../world/faults.ts';
import { Repairs } from '../world/repairs.ts';
import { stackOf, Violation } from '../world/violation.ts';
import { World } from '../world/world.ts';
import { ServerRun } from './server-run.ts';

import { prepare } from './prepare.ts';
import { settleDown } from './settle-down.ts';
import type { Settings } from '../config/settings.ts';

export interface RunResult {
  readonly settings: Settings;
  readonly traceHash: string;
  readonly virtualMs: number;
  readonly events: number;
  readonly operations: number;
  readonly commands: number;
  readonly marks: readonly string[];
  readonly failure:
    | { readonly invariant: string; readonly text: string; readonly tail: readonly string[] }
    | undefined;
}

/** One simulation run, either of replica groups (`World`) or of complete servers (`ServerRun`). */
interface Run {
  readonly world: Pick<World, 'scheduler' | 'trace' | 'violations' | 'marks' | 'nowMs'>;
  readonly live: () => Promise<void>;
  readonly count: () => Pick<RunResult, 'operations' | 'commands'>;
}

/** Simulates a cluster from its first start to the final checks. Equal settings give equal results. */
export async function runSeed(settings: Settings): Promise<RunResult> {
  const before = { invariants: invariants.enabled, listener: probes.listener };
  invariants.enabled = true;
  const run =
    settings.servers + settings.processes > 0 ? onServers(settings) : onReplicas(settings);
  const { world } = run;
  const onUnhandled = (error: unknown): void =>
    world.violations.report('no unhandled rejections', stackOf(error));
  process.on('unhandledRejection', onUnhandled);
  let failure: Violation | undefined;
  try {
    await run.live();
    failure = world.violations.first;
  } catch (error) {
    failure =
      error instanceof Violation ? error : new Violation('runs come to an end', stackOf(error));
  } finally {
    process.off('unhandledRejection', onUnhandled);
    invariants.enabled = before.invariants;
    probes.listener = before.listener;
  }
  return {
    settings,
    traceHash: world.trace.hash(),
    virtualMs: world.nowMs,
    events: world.scheduler.events,
    ...run.count(),
    marks: world.marks.names(),
    failure: failure && {
      invariant: failure.invariant,
      text: failure.message,
      tail: world.trace.tail(),
    },
  };
}

function onReplicas(settings: Settings): Run {
  const world = new World(settings);
  const workloads = new Workloads(world);
  const limits = { virtualMsMax: 3_600_000, eventsMax: 20_000_000 };
  return {
    world,
    live: () =>
      world.scheduler.run(
        () => Promise.race([live(world, workloads), world.violations.found]),
        limits,
      ),
    count: () => ({ operations: workloads.size, commands: world.watches.committed }),
  };
}

/** Programs then leave the larger tables of the workloads to the operators, which read them through the column cache. */
const serverThresholds = { programScanRowsMax: Math.floor(largeRows / 4) };

function onServers(settings: Settings): Run {
  const run = new ServerRun(settings);
  return {
    world: run.cluster,
    live: () => withThresholds(serverThresholds, () => run.cluster.run(() => run.live())),
    count: () => ({ operations: run.clients.size + run.sql.size, commands: 0 }),
  };
}

async function live(world: World, workloads: Workloads): Promise<void> {
  world.start();
  await prepare(world, workloads.collections);
  const repairs = new Repairs(world);
  new Faults(world, repairs).start();
  const sessions = workloads.run();
  await world.sleep(world.settings.seconds * 1000);
  world.isCalm = true;
  await settleDown(world, repairs, sessions);
  if (world.violations.first === undefined) await workloads.check();
}
