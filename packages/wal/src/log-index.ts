import { assert } from '@themisdb/base/shared-state';
import { frameType, type FrameHeader } from './format.ts';
import { GroupIndex, type RecordLocation } from './group-index.ts';

/**
 * Tracks the locations of all live records and the live bytes of each segment. Frames are applied in log
 * order, by the same rules after a sync and during recovery.
 */
export class LogIndex {
  readonly #groups: Map<number, GroupIndex> = new Map();
  readonly #liveBytes: Map<number, number> = new Map();
  readonly #dropped = (place: RecordLocation): void => {
    this.freedBytes += place.bytes;
    this.#addLive(place.segment, -place.bytes);
  };
  /** The total bytes of records no longer needed. When it grows, there may be segments to remove. */
  freedBytes = 0;

  group(group: number): GroupIndex | undefined {
    return this.#groups.get(group);
  }

  groups(): number[] {
    return [...this.#groups.keys()].sort((a, b) => a - b);
  }

  liveBytes(segment: number): number {
    return this.#liveBytes.get(segment) ?? 0;
  }

  /** A group with a gap between its records, or undefined if there is none. */
  brokenGroup(): number | undefined {
    for (const [group, index] of this.#groups) if (index.hasHoles) return group;
    return undefined;
  }

  forgetSegment(segment: number): void {
    assert(this.liveBytes(segment) === 0, () => `segment ${segment} still holds records`);
    this.#liveBytes.delete(segment);
  }

  /** Whether the record is live and stored at that location. */
  isAt(group: number, index: number, segment: number, offset: number): boolean {
    const place = this.#groups.get(group)?.get(index);
    return place !== undefined && place.segment === segment && place.offset === offset;
  }

  /**
   * Applies a frame. A relocated record may follow later records of its group, so holes can exist until
   * recovery completes.
   */
  apply(frame: Pick<FrameHeader, 'type' | 'group' | 'index'>, place: RecordLocation): void {
    if (frame.type === frameType.record) this.#append(frame.group, frame.index, place);
    if (frame.type === frameType.relocated) this.#move(frame.group, frame.index, place);
    if (frame.type === frameType.truncated) this.#truncate(frame.group, frame.index);
  }

  #append(group: number, index: number, place: RecordLocation): void {
    const records = this.#mustGet(group);
    records.cutFrom(index, this.#dropped);
    this.#set(records, index, place);
  }

  #move(group: number, index: number, place: RecordLocation): void {
    const records = this.#mustGet(group);
    const old = records.get(index);
    if (old !== undefined) this.#dropped(old);
    this.#set(records, index, place);
  }

  #truncate(group: number, index: number): void {
    const records = this.#groups.get(group);
    records?.dropBefore(index, this.#dropped);
    if (records?.isEmpty) this.#groups.delete(group);
  }

  #set(records: GroupIndex, index: number, place: RecordLocation): void {
    records.set(index, place);
    this.#addLive(place.segment, place.bytes);
  }

  #addLive(segment: number, bytes: number): void {
    this.#liveBytes.set(segment, this.liveBytes(segment) + bytes);
  }

  #mustGet(group: number): GroupIndex {
    let records = this.#groups.get(group);
    if (records === undefined) this.#groups.set(group, (records = new GroupIndex()));
    return records;
  }
}
