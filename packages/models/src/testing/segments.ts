import { runToCompletion, immediately } from '@themisdb/base';
import type {
  Cached,
  IndexSearch,
  SegmentIndex,
  SegmentKind,
  SegmentSource,
  SlotHit,
} from '@themisdb/storage';
import type { IndexInfo } from '@themisdb/catalog';

/**
 * Writes a segment to blocks in memory, and opens it.
 *
 * @param onRead Is told about each block that is read.
 */
export function writeSegment(
  kind: SegmentKind,
  index: IndexInfo,
  sources: readonly SegmentSource[],
  onRead?: (section: number, bytes: number) => void,
): SegmentIndex {
  const count = sources.flatMap(({ newSlots }) => [...newSlots]).filter((slot) => slot >= 0).length;
  const blocks = new Map<string, Uint8Array>();
  const blockAt = (section: number, number: number): Uint8Array => {
    const block = blocks.get(`${section} ${number}`)!;
    onRead?.(section, block.length);
    return block.slice();
  };
  runToCompletion(
    kind.write(index, sources, {
      count,
      memoryBytes: 0,
      put: (section, number, bytes) =>
        immediately(void blocks.set(`${section} ${number}`, bytes.slice())),
    }),
  );
  return kind.open(index, {
    count,
    cache: new Map<string | number, Cached>(),
    read: (section, numbers) => immediately(numbers.map((each) => blockAt(section, each))),
    cached: (section, numbers, decode) =>
      immediately(numbers.map((each) => decode(blockAt(section, each)))),
    sequence(section) {
      let number = 0;
      return () => immediately(blockAt(section, number++));
    },
  });
}

/** Yields the batches of a search that never waits, without the markers for `scoreMin`. */
export function* hitsIn(search: IndexSearch, scoreMin?: number): Generator<SlotHit[], void> {
  for (const step of search.hits(scoreMin))
    if (Array.isArray(step)) yield (step as SlotHit[]).filter(({ slot }) => slot >= 0);
}
