import { concatBytes, Pacer } from '@themisdb/base';
import { describeRun, keyAfter, packRuns, scanBlocks, type PackedRun } from '@themisdb/kv';
import type { HeldState } from '../contract/command-log.ts';
import { rangeOf } from '../format/keys.ts';
import type { StoreContext } from './context.ts';
import { regions, sentFileBytes } from '../format/regions.ts';

const progressSteps = 200;

/** See `StateMachine.hold`. */
export function holdState({ env, views, engine, keys, pipeline, limits }: StoreContext): HeldState {
  const view = views.hold();
  const { gte, lt } = rangeOf(keys.prefix());
  // Sent bytes cannot be compared with the size on disk, which is partly compressed.
  const shareUpTo = async ({ region, file }: PackedRun): Promise<number> => {
    const key = keyAfter(concatBytes(region, describeRun(file).last));
    const sent = await engine.approximateSize({ gte, lt: key });
    return sent / Math.max(1, sent + (await engine.approximateSize({ gte: key, lt })));
  };
  return {
    applied: pipeline.applied,
    membership: pipeline.membership,
    async *runs(after, fileBytes = sentFileBytes(limits)) {
      // The state may be released during the scan.
      views.holdAgain(view);
      try {
        const blocks = scanBlocks(
          engine,
          { gte: after === undefined ? gte : keyAfter(after), lt },
          { snapshot: view.snapshot() },
        );
        const stepBytes = (await engine.approximateSize({ gte, lt })) / progressSteps;
        let unreported = 0;
        for await (const run of packRuns(new Pacer(env).each(blocks), regions, fileBytes)) {
          const isDue = (unreported += run.file.length) >= stepBytes;
          if (isDue) unreported = 0;
          yield isDue ? { ...run, share: await shareUpTo(run) } : run;
        }
      } finally {
        views.release(view);
      }
    },
    release: () => views.release(view),
  };
}
