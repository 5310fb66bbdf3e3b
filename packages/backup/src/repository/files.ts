import { pipeline, Readable, type Transform } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { createGunzip, createGzip } from 'node:zlib';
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
  /** Whether the file has run files, which are compressed only if the repository says so. JSON always is. */
  readonly hasRuns?: boolean | undefined;
  /** Called with the number of lines in each chunk. */
  readonly onLines?: ((count: number) => void) | undefined;
  readonly signal?: AbortSignal | undefined;
}

const tailBytes = 256;
const newline = 10;
/** How far a writer may get ahead of its rate limit, or make up for lost time. */
const burstMs = 20;
/** The fastest level. Higher ones take several times as long, and save little. */
const compression = { level: 1, chunkSize: 256 * 1024 };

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
  const [cipher, hash] = [protection.cipher(), protection.checksum()];
  let bytes = 0;
  async function* stored(): AsyncGenerator<Uint8Array> {
    for await (const compressed of isCompressed(name)
      ? through(inspected(), createGzip(compression))
      : inspected()) {
      const chunk = cipher(compressed);
      hash.update(chunk);
      bytes += chunk.length;
      yield chunk;
    }
  }
  await target.write(name, stored());
  return { file: { name, bytes, sha256: hash.digest('hex') }, end: end! };
}

/** Yields the stored bytes of a file. @throws BACKUP_CORRUPT, at the end, if the checksum differs. */
export async function* checkedBytes(
  target: BackupTarget,
  { name, sha256 }: BackupFile,
  protection: FileProtection,
): AsyncGenerator<Uint8Array> {
  const hash = protection.checksum();
  for await (const chunk of target.read(name)) {
    hash.update(chunk);
    yield chunk;
  }
  if (hash.digest('hex') === sha256) return;
  throw damagedFile(target, name, 'is damaged: its checksum differs');
}

/** Yields the lines of a file. Verify the file first, because its checksum is known only at its end. */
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
    yield* through(decrypted(), createGunzip({ chunkSize: 512 * 1024 }));
  } catch (error) {
    if (!String((error as NodeJS.ErrnoException).code).startsWith('Z_')) throw error;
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

/** Runs chunks through zlib, whose thread works while the source produces the next chunks. */
function through(source: AsyncIterable<Uint8Array>, zlib: Transform): AsyncIterable<Uint8Array> {
  // `pipeline` passes any error on to the reader of its last stream.
  return pipeline(Readable.from(source, { highWaterMark: 2 }), zlib, () => undefined);
}

function isCompressed(name: string): boolean {
  return /\.gz(\.enc)?$/.test(name);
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
