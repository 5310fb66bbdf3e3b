import { concatBytes, viewOf, TimeSlice } from '@themisdb/base';
import { describeRun, keyAfter, type KvPiece, packRuns, piecesOf } from '@themisdb/kv';
import type { HeldState, SentRun } from '../contract/command-log.ts';
import { rangeOf } from '../format/keys.ts';
import type { StoreContext } from './context.ts';
import { regions, sentFileBytes } from '../format/regions.ts';

const progressSteps = 200;

/** See `StateMachine.hold`. */
export function holdState({ env, views, engine, keys, pipeline, limits }: StoreContext): HeldState {
  const view = views.hold();
  return {
    applied: pipeline.applied,
    membership: pipeline.membership,
    async *runs(after, fileBytes = sentFileBytes(limits)) {
      // The state may be released during the scan.
      views.holdAgain(view);
      try {
        const pieces = piecesOf(engine, rangeOf(keys.prefix()), { snapshot: view.snapshot() });
        yield* runsOf(pieces, after, fileBytes, TimeSlice.background(env));
      } finally {
        views.release(view);
      }
    },
    release: () => views.release(view),
  };
}

/** A position is the number of a piece as a u32, followed by the first key of it that has not been sent. */
async function* runsOf(
  pieces: readonly KvPiece[],
  after: Uint8Array | undefined,
  fileBytes: number,
  slice: TimeSlice,
): AsyncIterable<SentRun> {
  // Sent bytes cannot be compared with the size on disk, which is partly compressed.
  const starts = [0];
  for (const piece of pieces) starts.push(starts.at(-1)! + (await piece.size()));
  const total = Math.max(1, starts.at(-1)!);
  let unreported = 0;
  let from = after?.subarray(4);
  for (
    let number = after === undefined ? 0 : viewOf(after).getUint32(0);
    number < pieces.length;
    number++, from = undefined
  ) {
    const piece = pieces[number]!;
    const fits = from === undefined && starts[number + 1]! - starts[number]! <= 4 * fileBytes;
    const stored = fits ? await piece.readFile?.(async () => slice.next()) : undefined;
    for await (const run of stored
      ? [stored]
      : packRuns(slice.each(piece.blocks(from)), regions, fileBytes)) {
      const next = keyAfter(concatBytes(run.region, describeRun(run.file).last));
      const position = concatBytes(new Uint8Array(4), next);
      viewOf(position).setUint32(0, number);
      const isDue = (unreported += run.file.length) >= total / progressSteps;
      if (isDue) unreported = 0;
      yield {
        ...run,
        position,
        share: isDue
          ? Math.min(1, (starts[number]! + (await piece.size(next))) / total)
          : undefined,
      };
    }
  }
}
