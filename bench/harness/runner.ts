import { chmodSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { startPostgres } from '../peers/postgres.ts';
import { defaults, type Options } from './options.ts';
import { isOurs } from './report.ts';
import { startThemis } from './themis.ts';
import type { Context, Result, SharedContext, SharedWorkload, Workload } from './workload.ts';

/** Runs workloads on one build. Consecutive shared workloads use the same servers. */
export class Runner {
  readonly #command: string;
  readonly #given: Partial<Options>;
  #folder: string | undefined;
  #shared: SharedContext | undefined;

  constructor(command: string, given: Partial<Options>) {
    this.#command = command;
    this.#given = given;
  }

  async *run(workload: Workload | SharedWorkload): AsyncIterable<Result> {
    if ('run' in workload) return yield* workload.run(await this.#newContext(workload.defaults));
    if (this.#shared === undefined) {
      const context = await this.#newContext();
      this.#shared = { ...context, themis: await startThemis(context), postgres: undefined };
      if (!context.noPostgres)
        this.#shared = {
          ...this.#shared,
          postgres: await startPostgres(join(context.folder, 'postgres')),
        };
    }
    yield* workload.runShared(this.#shared);
  }

  /** Stops the shared servers and removes all data. The runner can be used again. */
  async clear(): Promise<void> {
    await Promise.all([this.#shared?.themis.stop(), this.#shared?.postgres?.stop()]);
    if (this.#folder !== undefined)
      rmSync(this.#folder, { recursive: true, force: true, maxRetries: 5 });
    this.#shared = this.#folder = undefined;
  }

  async #newContext(own?: Partial<Options>): Promise<Context> {
    await this.clear();
    const folder = (this.#folder = mkdtempSync(join(tmpdir(), 'themis-bench-')));
    // PostgreSQL may run as another user.
    chmodSync(folder, 0o755);
    return { ...defaults, ...own, ...this.#given, folder, command: this.#command };
  }
}

/**
 * Runs a workload on two builds in turn, and yields the median results of each. Every run has new processes, because
 * two processes of one build can differ by several percent for their whole life.
 */
export async function* compareBuilds(
  workload: Workload | SharedWorkload,
  builds: readonly [current: Runner, other: Runner],
  pairs: number,
): AsyncIterable<Result> {
  const runs = new Map<string, [Result[], Result[]]>();
  for (let pair = 1; pair <= pairs; pair++) {
    console.error(`  pair ${pair} of ${pairs}`);
    for (const side of pair % 2 === 1 ? [0, 1] : [1, 0]) {
      for await (const result of builds[side]!.run(workload)) {
        if (!isOurs(result)) continue;
        const what = result.what + result.system.replace('ThemisDB', '');
        if (!runs.has(what)) runs.set(what, [[], []]);
        runs
          .get(what)!
          [side]!.push({ ...result, what, system: side === 0 ? 'ThemisDB' : 'other build' });
      }
      await builds[side]!.clear();
    }
  }
  for (const results of [...runs.values()].flat())
    if (results.length > 0) yield results.sort((a, b) => a.value - b.value)[results.length >> 1]!;
}
