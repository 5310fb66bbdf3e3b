import { readFileSync } from 'node:fs';
import { InvalidArgumentError } from 'commander';
import { version } from '@themisdb/protocol';
import { exitCodes } from '../terminal.ts';
import type { Setup } from './index.ts';

interface SimFlags {
  readonly seeds: number;
  readonly from: number;
  readonly nodes?: number;
  readonly seconds?: number;
  readonly workers: number;
  readonly doubleCheck: boolean;
  readonly shrink: boolean;
  readonly scenario?: string;
}

/** Runs the deterministic simulator, so that users can test the replication guarantees themselves. */
export const setupSim: Setup = (command, terminal, fail) => {
  const print = (line: string): void => void terminal.stdout.write(`${line}\n`);
  command
    .option('--seeds <n>', 'number of seeds to run', count, 100)
    .option('--from <seed>', 'first seed', count, 1)
    .option('--nodes <n>', 'initial number of replicas (default: derived from the seed)', count)
    .option('--seconds <n>', 'simulated seconds of fault injection per run', count)
    .option('--workers <n>', 'number of parallel processes', count, 1)
    .option('--double-check', 'run each seed in two processes to check determinism', false)
    .option('--shrink', 'reduce each failing seed to a minimal scenario', false)
    .option('--scenario <file>', 'run a scenario file instead of random seeds')
    .action(async (flags: SimFlags) => {
      // Imported lazily, because other commands do not need the simulator.
      const simulator = await import('@themisdb/simulator/run');
      if (flags.scenario !== undefined) {
        const settings = simulator.parseScenario(readFileSync(flags.scenario, 'utf8'));
        const { failure, traceHash } = await simulator.runSeed(settings);
        print(failure === undefined ? `no failure, trace ${traceHash}` : failure.text);
        return fail(failure === undefined ? exitCodes.ok : exitCodes.failed);
      }
      const { seeds, from, workers, nodes, seconds } = flags;
      const commit = simulator.sourceCommit();
      const source = commit === undefined ? '' : `, commit ${commit}`;
      print(`version ${version}${source}, seeds from ${from}`);
      const tally = await simulator.simulate({
        seeds,
        from,
        workers,
        fixed: {
          ...(nodes === undefined ? {} : { nodes }),
          ...(seconds === undefined ? {} : { seconds }),
        },
        isDoubleChecked: flags.doubleCheck,
        shrinks: flags.shrink,
        failuresMax: 20,
        print,
        nowMs: () => performance.now(),
      });
      fail(tally.failed.length === 0 ? exitCodes.ok : exitCodes.failed);
    });
};

function count(text: string): number {
  const number = Number(text);
  if (Number.isInteger(number) && number > 0) return number;
  throw new InvalidArgumentError('a whole number above 0 is needed');
}
