import { closeSync, createWriteStream, fsyncSync, openSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { Transform } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { createGzip } from 'node:zlib';
import { themisError } from '@themisdb/protocol';
import type { FileProtection } from './encryption.ts';
import type { BackupPart } from './manifest.ts';

const tailBytes = 4096;

/**
 * Writes the server's backup stream to one compressed file and returns its manifest entry. The file gets its
 * final name only after it is complete and synced. @throws BACKUP_CORRUPT if the stream is truncated.
 */
export async function writePart(
  {
    folder,
    number,
    protection,
  }: { readonly folder: string; readonly number: number; readonly protection: FileProtection },
  stream: AsyncIterable<Uint8Array>,
  onProgress: (documents: number, expected: number | undefined) => void,
): Promise<BackupPart> {
  const partial = join(folder, `${String(number).padStart(6, '0')}.partial`);
  const watch = new BackupStreamInspector(onProgress);
  const hash = protection.checksum();
  let bytes = 0;
  const count = new Transform({
    transform(chunk: Buffer, _, done) {
      hash.update(chunk);
      bytes += chunk.length;
      done(null, chunk);
    },
  });
  try {
    // Remove any file left by an interrupted backup, because overwriting it would keep its old permissions.
    rmSync(partial, { force: true });
    const output = createWriteStream(partial, { mode: 0o600 });
    await pipeline(watch.pass(stream), createGzip(), protection.cipher(), count, output);
    const { salt } = protection;
    const { head, end } = watch.ends();
    const file = `${String(number).padStart(6, '0')}-${head.kind}.jsonl.gz${salt === undefined ? '' : '.enc'}`;
    syncFile(partial);
    renameSync(partial, join(folder, file));
    const { kind, to, version } = head;
    // The upper 48 bits of a version are its time in milliseconds. An empty database has no version yet.
    const ms = Number(BigInt(`0x${version}`) >> 16n) || Date.now();
    const time = new Date(ms).toISOString();
    const sha256 = hash.digest('hex');
    return { file, kind, to, version, time, count: end.count, bytes, sha256, salt };
  } catch (error) {
    rmSync(partial, { force: true });
    throw error;
  }
}

interface Head {
  readonly kind: 'full' | 'changes';
  readonly to: string;
  readonly version: string;
  readonly collections: readonly { readonly count: number }[];
}

/** Records the first and last line of a stream and counts the lines in between. */
class BackupStreamInspector {
  readonly #onProgress: (documents: number, expected: number | undefined) => void;
  readonly #first: Buffer[] = [];
  #head: Head | undefined;
  #last = Buffer.alloc(0);
  #lines = 0;

  constructor(onProgress: (documents: number, expected: number | undefined) => void) {
    this.#onProgress = onProgress;
  }

  async *pass(stream: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    for await (const chunk of stream) {
      this.#see(Buffer.from(chunk.buffer, chunk.byteOffset, chunk.length));
      yield chunk;
    }
  }

  /** Returns the stream's header and trailer. @throws BACKUP_CORRUPT if the stream is truncated. */
  ends(): { readonly head: Head; readonly end: { readonly count: number } } {
    const line = this.#last.toString().trimEnd().split('\n').at(-1) ?? '';
    if (this.#head === undefined || !line.startsWith('{"$end":')) {
      throw themisError('BACKUP_CORRUPT', {
        message: 'the backup stream ended prematurely: run the backup again',
      });
    }
    return { head: this.#head, end: (JSON.parse(line) as { $end: { count: number } }).$end };
  }

  #see(chunk: Buffer): void {
    if (this.#head === undefined) this.#readHead(chunk);
    for (let at = chunk.indexOf(10); at !== -1; at = chunk.indexOf(10, at + 1)) this.#lines++;
    this.#last = Buffer.concat([this.#last, chunk]).subarray(-tailBytes);
    const expected = this.#head?.kind === 'full' ? this.#expected() : undefined;
    this.#onProgress(Math.max(0, this.#lines - 1), expected);
  }

  #readHead(chunk: Buffer): void {
    this.#first.push(chunk);
    if (!chunk.includes(10)) return;
    const text = Buffer.concat(this.#first).toString();
    const line = text.slice(0, text.indexOf('\n'));
    this.#head = (JSON.parse(line) as { readonly $backup: Head }).$backup;
  }

  #expected(): number {
    return this.#head!.collections.reduce((sum, { count }) => sum + count, 0);
  }
}

function syncFile(path: string): void {
  const file = openSync(path, 'r+');
  fsyncSync(file);
  closeSync(file);
}
