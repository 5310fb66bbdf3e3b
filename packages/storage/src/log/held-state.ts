import { concatBytes } from '@themisdb/base';
import { packEntries, type KvRange } from '@themisdb/kv';
import type { HeldState } from '../contract/command-log.ts';
import { rangeOf } from '../format/keys.ts';
import type { StoreContext } from './context.ts';

const zero = new Uint8Array(1);
/** A worker thread first replays the engine's log, which costs more than scanning a state below this size. */
const exportedBytesMin = 32 * 1024 * 1024;

/** See `StateMachine.hold`. */
export function holdState({ env, views, engine, keys, pipeline }: StoreContext): HeldState {
  const view = views.hold();
  // Take the snapshots now, because the engine may be written to before the first read.
  const snapshot = view.snapshot();
  const exported = views.isFrozen ? undefined : engine.export?.();
  const whole = rangeOf(keys.prefix());
  const rangeAfter = (after: Uint8Array | undefined): KvRange =>
    after === undefined ? whole : { ...whole, gte: concatBytes(after, zero) };
  let isReleased = false;
  return {
    applied: pipeline.applied,
    membership: pipeline.membership,
    entries: (after) => engine.scan(rangeAfter(after), { snapshot }),
    async *packed(after, chunkBytes) {
      const range = rangeAfter(after);
      if (exported !== undefined && (await engine.approximateSize(range)) >= exportedBytesMin) {
        let hasBegun = false;
        try {
          for await (const chunk of exported.read(range, chunkBytes)) {
            hasBegun = true;
            yield chunk;
          }
          return;
        } catch (error) {
          if (hasBegun || isReleased) throw error;
          env.log.write('warn', 'a worker thread cannot read the snapshot; using the main thread', {
            shard: keys.shard,
            reason: String(error),
          });
        }
      }
      if (isReleased) return;
      yield* packEntries(engine.scan(range, { snapshot }), chunkBytes);
    },
    release() {
      isReleased = true;
      exported?.release();
      views.release(view);
    },
  };
}
