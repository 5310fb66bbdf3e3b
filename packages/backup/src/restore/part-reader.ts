import { formatVersion, oldestFormatVersion } from '@themisdb/storage';
import { concatBytes, utf8Decode, type ValueObject } from '@themisdb/base';
import {
  NdjsonReader,
  parseJson,
  themisError,
  type NdjsonLine,
  type NdjsonSink,
} from '@themisdb/protocol';
import {
  backupFormat,
  oldestBackupFormat,
  damaged,
  type BackedUpChange,
  type BackedUpPoints,
  type BackupHead,
} from '../format/format.ts';
import type { Timeline } from './timeline.ts';
import { recordsIn, textAndRuns, type BackedUpRun } from '../format/run-frames.ts';

/** The contents of a full or an incremental backup. It is read twice. */
export type Part = () => AsyncIterable<Uint8Array>;

/** Receives the data of one collection. Nothing need be written before `flush`. */
export interface RowSink {
  /** Returns the sink for the documents of a full part. */
  documentsOf(version: string): NdjsonSink;
  apply(change: BackedUpChange): void;
  addRun?(run: BackedUpRun, isLinkable: boolean, version: string): Promise<void>;
  /** @param isLast Whether the following lines belong to another collection, so that nothing may stay buffered. */
  flush(isLast: boolean): Promise<void>;
}

/** Returns a sink that gets each document parsed. */
export function parsing(add: (document: ValueObject, line: number) => void): NdjsonSink {
  return {
    take: () => false,
    add: (entry) => void ('value' in entry && add(entry.value as ValueObject, entry.line)),
  };
}

const lineBytesMax: number = 512 * 1024 * 1024;
/** These exceed the limits for requests, because a line wraps a document or schema that may be at those limits. */
const limits = { depthMax: 1000, attributesMax: Infinity };
const newline = 10;
/** The byte `$`. Control lines begin with `{"$`, so their third byte distinguishes them from documents. */
const dollar = 0x24;

/** @throws BACKUP_CORRUPT, FORMAT_UNKNOWN */
export async function readHead(part: Part): Promise<BackupHead> {
  const pieces: Uint8Array[] = [];
  for await (const chunk of part()) {
    const end = chunk.indexOf(newline);
    pieces.push(end === -1 ? chunk : chunk.subarray(0, end));
    if (end === -1) continue;
    const first = parseJson(utf8Decode(concatBytes(...pieces)), limits) as {
      readonly $backup?: BackupHead;
    } | null;
    return mustBeReadable(first?.$backup);
  }
  throw damaged('it has no first line');
}

function mustBeReadable(head: BackupHead | undefined): BackupHead {
  const format: unknown = head?.format;
  const { dataFormat = formatVersion } = head?.runs ?? {};
  if (dataFormat < oldestFormatVersion || dataFormat > formatVersion)
    throw themisError('FORMAT_UNKNOWN', {
      message: `the backup has data of format ${dataFormat}, and this version reads formats ${oldestFormatVersion} to ${formatVersion}; restore it with the version that wrote it, and take a JSON backup from there with themisdb backup <folder>`,
    });
  if (typeof format !== 'number') throw damaged('it is not a backup');
  if (format >= oldestBackupFormat && format <= backupFormat) return head!;
  throw themisError('FORMAT_UNKNOWN', {
    message: `the backup has format ${format}, and this version reads formats ${oldestBackupFormat} to ${backupFormat}; restore it with the version that wrote it`,
  });
}

export interface PartReaderDeps {
  readonly timeline: Timeline;
  /** By the id in the backup. The lines of other collections are skipped. */
  readonly sinks: ReadonlyMap<number, RowSink>;
  /** Called with the number of documents, changes and points in each chunk. It may throw to end the restore. */
  readonly onRead: (count: number) => void;
}

/** Passes the lines of one part to the sinks of their collections. */
export class PartReader implements NdjsonSink {
  readonly #deps: PartReaderDeps;
  readonly #unflushed = new Set<RowSink>();
  #head: BackupHead | undefined;
  /** The collection whose documents or points are being read. */
  #section:
    | {
        readonly id: number;
        readonly sink?: RowSink | undefined;
        documents?: NdjsonSink | undefined;
      }
    | undefined;
  #hasEnded = false;
  #count = 0;

  constructor(deps: PartReaderDeps) {
    this.#deps = deps;
  }

  /** Resolves when everything is written. @throws BACKUP_CORRUPT */
  async read(part: Part): Promise<void> {
    const reader = new NdjsonReader({ lineBytesMax, limits });
    for await (const chunk of textAndRuns(part())) {
      if (chunk instanceof Uint8Array) reader.pushTo(this, chunk);
      else await this.#addRun(chunk);
      await this.#flush();
    }
    reader.finishTo(this);
    if (!this.#hasEnded) throw damaged('the last line is missing: it was cut off');
    await this.#flush();
  }

  take(line: number, bytes: Uint8Array, start: number, end: number): boolean {
    if (bytes[start + 2] === dollar || this.#section === undefined) return false;
    const isTaken = this.#documents?.take!(line, bytes, start, end) ?? true;
    if (isTaken) this.#count++;
    return isTaken;
  }

  add(entry: NdjsonLine): void {
    if ('error' in entry) throw damaged(`line ${entry.line} cannot be read`, entry.error);
    const value = Object(entry.value) as Record<string, unknown>;
    this.#hasEnded = false;
    if ('_key' in value && this.#section !== undefined) {
      this.#count++;
      this.#documents?.add(entry);
    } else if ('$change' in value) this.#apply(value['$change'] as BackedUpChange);
    else if ('$backup' in value) this.#head = mustBeReadable(value['$backup'] as BackupHead);
    else if ('$collection' in value) this.#begin(value['$collection'] as number);
    else if ('$end' in value) [this.#section, this.#hasEnded] = [undefined, true];
    else if ('$points' in value && this.#section !== undefined)
      this.#apply({
        id: this.#section.id,
        version: this.#head!.version,
        points: value['$points'] as BackedUpPoints,
      });
    else throw damaged(`line ${entry.line} does not belong to a collection`);
  }

  get #documents(): NdjsonSink | undefined {
    const section = this.#section!;
    return (section.documents ??= section.sink?.documentsOf(this.#head!.version));
  }

  async #addRun(run: BackedUpRun): Promise<void> {
    const runs = this.#head?.runs;
    if (runs === undefined || this.#section === undefined)
      throw damaged('a run file does not belong to a collection');
    this.#count += recordsIn(run);
    await this.#section.sink?.addRun?.(run, runs.isLinkable, this.#head!.version);
  }

  #begin(position: number): void {
    const declared = this.#head!.collections[position];
    if (declared === undefined)
      throw damaged(`it refers to collection ${position}, which does not exist`);
    const { id } = declared;
    const sink = this.#deps.sinks.get(id);
    this.#section = { id, sink };
    if (sink !== undefined) this.#unflushed.add(sink);
  }

  #apply(change: BackedUpChange): void {
    const { sinks, timeline } = this.#deps;
    this.#count += 'points' in change ? change.points.times.length : 1;
    const sink = sinks.get(change.id);
    if (sink === undefined || !(this.#head!.kind === 'full' || timeline.reaches(change.version)))
      return;
    sink.apply(change);
    this.#unflushed.add(sink);
  }

  async #flush(): Promise<void> {
    for (const sink of this.#unflushed) {
      const isLast = sink !== this.#section?.sink;
      await sink.flush(isLast);
      if (isLast) this.#unflushed.delete(sink);
    }
    this.#deps.onRead(this.#count);
    this.#count = 0;
  }
}
