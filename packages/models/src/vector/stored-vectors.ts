import type { Pause, Reads } from '@themisdb/base';
import type {
  IndexSearch,
  SearchRequest,
  SegmentBlocks,
  SegmentIndex,
  SlotHit,
  SlotSet,
} from '@themisdb/storage';
import type { IndexInfo } from '@themisdb/catalog';
import { ListDirectory, section } from './list-directory.ts';
import { ListSearch } from './list-search.ts';
import { rowBytesOf } from './quantization.ts';
import { VectorList, type VectorContents, type VectorSource } from './vector-list.ts';
import { vectorSearchOf, type VectorSearch } from './vector-search.ts';

/** A vector segment on disk: an inverted file, which `write-vectors.ts` describes. */
export class StoredVectors implements SegmentIndex, VectorSource {
  readonly #index: IndexInfo;
  readonly #blocks: SegmentBlocks;
  readonly #rowBytes: number;

  constructor(index: IndexInfo, blocks: SegmentBlocks) {
    this.#index = index;
    this.#blocks = blocks;
    this.#rowBytes = rowBytesOf(Number(index.params['dimension']));
  }

  search(request: SearchRequest, visible: SlotSet): IndexSearch {
    const search = vectorSearchOf(this.#index, request);
    return {
      isApproximate: true,
      hits: (scoreMin) => this.#hits(search, visible, scoreMin),
      score: search.score,
    };
  }

  *contents(): Reads<VectorContents> {
    const { count, origin, pageCount } = yield* this.#directory();
    const [blocks, rowBytes] = [this.#blocks, this.#rowBytes];
    const lists: VectorContents['lists'] = () => {
      const next = blocks.sequence(section.pages);
      let left = pageCount;
      return function* () {
        return left-- > 0 ? new VectorList(yield* next(), rowBytes) : undefined;
      };
    };
    return { count, origin, lists };
  }

  *#hits(
    search: VectorSearch,
    visible: SlotSet,
    scoreMin: number | undefined,
  ): Generator<readonly SlotHit[] | Pause, void> {
    if (visible.few?.length === 0) return;
    const directory = yield* this.#directory();
    if (directory.count > 0)
      yield* new ListSearch(this.#blocks, directory, search, visible).hits(scoreMin);
  }

  *#directory(): Reads<ListDirectory> {
    const decode = (bytes: Uint8Array): ListDirectory =>
      ListDirectory.decode(bytes, this.#rowBytes);
    return (yield* this.#blocks.cached(section.head, [0], decode))[0]!;
  }
}
