import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { benchPath } from './paths.ts';
import { run } from './programs.ts';
import { published, type Target } from './published.ts';
import { isMoreBetter, isOurs, ratioOf } from './report.ts';
import type { Result } from './workload.ts';

/** A file in `results/`: the latest measurement of one workload. */
export interface Measurement {
  readonly commit: string;
  readonly date: string;
  readonly machine: string;
  /** The arguments of `npm run bench`. */
  readonly command: string;
  readonly results: readonly Result[];
}

/** A published result, with its target. */
export interface Row {
  readonly result: Result;
  readonly peer: Result | undefined;
  readonly ratio: number | undefined;
  readonly target: Target;
  readonly isMissed: boolean;
}

const pathOf = (workload: string): string => benchPath(`results/${workload}.json`);

export function load(workload: string): Measurement | undefined {
  if (!existsSync(pathOf(workload))) return undefined;
  return JSON.parse(readFileSync(pathOf(workload), 'utf8')) as Measurement;
}

/** Replaces the stored measurement. Refuses one that would make a row disappear from the page. */
export async function save(
  workload: string,
  measured: Omit<Measurement, 'commit' | 'date'>,
): Promise<void> {
  rowsOf(workload, measured.results);
  const git = async (...args: string[]): Promise<string> =>
    (await run('git', '-C', benchPath('..'), ...args)).trim();
  const isModified = (await git('status', '--porcelain', 'packages')) !== '';
  const commit = (await git('rev-parse', '--short=8', 'HEAD')) + (isModified ? ', modified' : '');
  const measurement = { commit, date: new Date().toISOString().slice(0, 10), ...measured };
  const rounded = (_: string, value: unknown): unknown =>
    typeof value === 'number' ? Number(value.toPrecision(4)) : value;
  writeFileSync(pathOf(workload), `${JSON.stringify(measurement, rounded, 2)}\n`);
}

/** Selects the published results of a workload. Throws if one is missing, or lacks the peer that its target needs. */
export function rowsOf(
  workload: string,
  results: readonly Result[],
  omitted: readonly string[] = [],
): Row[] {
  const targets = published.find(({ workloads }) => workload in workloads)?.workloads[workload];
  return Object.entries(targets ?? {})
    .filter(([what]) => !omitted.includes(what))
    .map(([what, target]) => {
      const all = results.filter((each) => each.what === what);
      const [result, peer] = [all.find(isOurs), all.find((each) => !isOurs(each))];
      if (result === undefined || (target.ratio !== undefined && peer === undefined))
        throw new Error(
          `${workload} lacks ${result ? "the peer's" : 'the'} result for "${what}"; run all of it, with its peer`,
        );
      const ratio = peer && ratioOf(result, peer);
      const bound = target.value ?? result.value;
      const isMissed =
        (ratio !== undefined && Number(ratio.toFixed(2)) < (target.ratio ?? 0)) ||
        (isMoreBetter(result) ? result.value < bound : result.value > bound);
      return { result, peer, ratio, target, isMissed };
    });
}
