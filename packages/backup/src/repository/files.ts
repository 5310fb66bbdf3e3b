import { pipeline, Readable, type Transform } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { constants, createBrotliCompress, createBrotliDecompress } from 'node:zlib';
import { themisError } from '@themisdb/protocol';
import { damagedFile, type BackupTarget } from '../targets/target.ts';
import type { FileProtection } from './backup-keys.ts';
import type { BackupFile } from './manifest.ts';
import type { BackupEnd, BackupHead } from '../format/format.ts';

/** The lines of a backup, or of a piece of it, in the format of `format.ts`. */
export type BackupLines = AsyncIterable<string | Uint8Array> | Iterable<string>;

export interface WrittenFile {
  readonly file: BackupFile;
  /** The last line of the file. */
  readonly end: BackupEnd;
}

export interface WriteOptions {
  /** Whether the file has run files, which are compressed only if the repository says so. */
  readonly hasRuns?: boolean | undefined;
  /** Called with the number of lines in each chunk. */
  readonly onLines?: ((count: number) => void) | undefined;
  readonly signal?: AbortSignal | undefined;
}

/** A reader holds back this much until it is verified. */
const blockBytes = 16 * 2 ** 20;
const tailBytes = 256;
const newline = 10;
/** How far a writer may get ahead of its rate limit, or make up for lost time. */
const burstMs = 20;
/** Brotli's fastest level compresses as well as that of gzip, in less than a third of the time. */
const compression = { params: { [constants.BROTLI_PARAM_QUALITY]: 0 }, chunkSize: 2 ** 20 };
/** That level compresses each chunk on its own. */
const chunkBytesMin = 2 ** 19;

/** Compresses, encrypts and stores one file. @throws BACKUP_CORRUPT if the lines end prematurely. */
export async function writeFile(
  { target, name, protection }: { target: BackupTarget; name: string; protection: FileProtection },
  lines: BackupLines,
  { onLines, signal, bytesPerSecond }: WriteOptions & { readonly bytesPerSecond: number },
): Promise<WrittenFile> {
  let end: BackupEnd | undefined;
  async function* inspected(): AsyncGenerator<Uint8Array> {
    let tail = Buffer.alloc(0);
    let dueMs = performance.now();
    for await (const piece of lines) {
      signal?.throwIfAborted();
      const chunk = typeof piece === 'string' ? Buffer.from(piece) : piece;
      tail = Buffer.concat([tail, chunk.subarray(-tailBytes)]).subarray(-tailBytes);
      onLines?.(countLines(chunk));
      dueMs = Math.max(dueMs, performance.now() - burstMs) + (1000 * chunk.length) / bytesPerSecond;
      for (; dueMs > performance.now() + burstMs; signal?.throwIfAborted()) await sleep(burstMs);
      yield chunk;
    }
    const last = tail.toString().trimEnd().split('\n').at(-1)!;
    if (!/^\{"\$end":\{[^{}]*\}\}$/.test(last)) throw endedEarly();
    end = (JSON.parse(last) as { $end: BackupEnd }).$end;
  }
  const cipher = protection.cipher();
  const checksums = new BlockChecksums(protection);
  async function* stored(): AsyncGenerator<Uint8Array> {
    for await (const compressed of isCompressed(name)
      ? through(gathered(inspected()), createBrotliCompress(compression))
      : inspected()) {
      const chunk = cipher(compressed);
      checksums.add(chunk);
      yield chunk;
    }
  }
  await target.write(name, stored());
  return { file: { name, bytes: checksums.bytes, sha256: checksums.finish() }, end: end! };
}

/** The checksums of the blocks of a file. The last block is shorter than the others, and may be empty. */
class BlockChecksums {
  readonly completed: string[] = [];
  bytes = 0;
  readonly #protection: FileProtection;
  #hash: ReturnType<FileProtection['checksum']>;

  constructor(protection: FileProtection) {
    this.#protection = protection;
    this.#hash = protection.checksum();
  }

  add(chunk: Uint8Array): void {
    for (let at = 0; at < chunk.length;) {
      const piece = chunk.subarray(at, at + blockBytes - (this.bytes % blockBytes));
      this.#hash.update(piece);
      at += piece.length;
      this.bytes += piece.length;
      if (this.bytes % blockBytes === 0) this.finish();
    }
  }

  /** Ends the current block. */
  finish(): readonly string[] {
    this.completed.push(this.#hash.digest('hex'));
    this.#hash = this.#protection.checksum();
    return this.completed;
  }
}

/** Yields the stored bytes of a file, each only after its block is verified. @throws BACKUP_CORRUPT */
export async function* checkedBytes(
  target: BackupTarget,
  { name, sha256 }: BackupFile,
  protection: FileProtection,
): AsyncGenerator<Uint8Array> {
  const checksums = new BlockChecksums(protection);
  const held: Uint8Array[] = [];
  let verified = 0;
  const release = (): Uint8Array[] => {
    for (; verified < checksums.completed.length; verified++)
      if (checksums.completed[verified] !== sha256[verified])
        throw damagedFile(target, name, 'is damaged: its checksum differs');
    return held.splice(0);
  };
  for await (const chunk of target.read(name)) {
    checksums.add(chunk);
    // The end of this chunk may belong to the next block.
    if (verified < checksums.completed.length) yield* release();
    held.push(chunk);
  }
  checksums.finish();
  yield* release();
}

/** Yields the verified lines of a file. @throws BACKUP_CORRUPT */
export async function* readFile(
  target: BackupTarget,
  file: BackupFile,
  protection: FileProtection,
): AsyncGenerator<Uint8Array> {
  const cipher = protection.cipher();
  async function* decrypted(): AsyncGenerator<Uint8Array> {
    for await (const chunk of checkedBytes(target, file, protection)) yield cipher(chunk);
  }
  if (!isCompressed(file.name)) return yield* decrypted();
  try {
    yield* through(decrypted(), createBrotliDecompress({ chunkSize: 512 * 1024 }));
  } catch (error) {
    if (!/^(Z|ERR__ERROR)_/.test(String((error as NodeJS.ErrnoException).code))) throw error;
    throw damagedFile(target, file.name, 'is damaged: it cannot be decompressed');
  }
}

/** Reads the header from the start of a backup, and returns it with all lines, including that one. */
export async function peekHead(
  lines: AsyncIterable<Uint8Array>,
): Promise<{ readonly head: BackupHead; readonly lines: AsyncIterable<Uint8Array> }> {
  const rest = lines[Symbol.asyncIterator]();
  const read: Uint8Array[] = [];
  while (read.at(-1)?.includes(newline) !== true) {
    const next = await rest.next();
    if (next.done === true) throw endedEarly();
    read.push(next.value);
  }
  const first = Buffer.concat(read);
  const { $backup: head } = JSON.parse(first.toString('utf8', 0, first.indexOf(newline))) as {
    $backup: BackupHead;
  };
  async function* all(): AsyncGenerator<Uint8Array> {
    yield first;
    yield* { [Symbol.asyncIterator]: () => rest };
  }
  return { head, lines: all() };
}

async function* gathered(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  const held: Uint8Array[] = [];
  let bytes = 0;
  for await (const chunk of chunks) {
    held.push(chunk);
    bytes += chunk.length;
    if (bytes < chunkBytesMin) continue;
    yield Buffer.concat(held.splice(0));
    bytes = 0;
  }
  yield Buffer.concat(held);
}

/** Runs chunks through zlib, whose thread works while the source produces the next chunks. */
function through(source: AsyncIterable<Uint8Array>, zlib: Transform): AsyncIterable<Uint8Array> {
  // `pipeline` passes any error on to the reader of its last stream.
  return pipeline(Readable.from(source, { highWaterMark: 2 }), zlib, () => undefined);
}

function isCompressed(name: string): boolean {
  return /\.br(\.enc)?$/.test(name);
}

function countLines(chunk: Uint8Array): number {
  const bytes = Buffer.from(chunk.buffer, chunk.byteOffset, chunk.length);
  let count = 0;
  for (let at = bytes.indexOf(newline); at !== -1; at = bytes.indexOf(newline, at + 1)) count++;
  return count;
}

function endedEarly(): Error {
  return themisError('BACKUP_CORRUPT', {
    message: 'the backup stream ended prematurely: run the backup again',
  });
}
