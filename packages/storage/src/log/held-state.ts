import { keyAfter, packRuns, scanBlocks } from '@themisdb/kv';
import type { HeldState } from '../contract/command-log.ts';
import { rangeOf } from '../format/keys.ts';
import type { StoreContext } from './context.ts';
import { regions, sentFileBytes } from '../format/regions.ts';

/** See `StateMachine.hold`. */
export function holdState({ views, engine, keys, pipeline, limits }: StoreContext): HeldState {
  const view = views.hold();
  const { gte, lt } = rangeOf(keys.prefix());
  return {
    applied: pipeline.applied,
    membership: pipeline.membership,
    async *runs(after, fileBytes = sentFileBytes(limits)) {
      // The state may be released during the scan.
      views.holdAgain(view);
      try {
        yield* packRuns(
          scanBlocks(
            engine,
            { gte: after === undefined ? gte : keyAfter(after), lt },
            { snapshot: view.snapshot() },
          ),
          regions,
          fileBytes,
        );
      } finally {
        views.release(view);
      }
    },
    release: () => views.release(view),
  };
}
