import { randomUUID } from 'node:crypto';
import { createReadStream, createWriteStream, rmSync, type WriteStream } from 'node:fs';
import { once } from 'node:events';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';

const heldCharactersMax = 16 * 1024 * 1024;

/** Buffers lines in memory and spills them to a temporary file when they grow large. */
export class Spool {
  #held: string[] = [];
  #heldCharacters = 0;
  #file: { readonly path: string; readonly stream: WriteStream } | undefined;

  /** A line must not contain "\n". */
  async add(lines: readonly string[]): Promise<void> {
    for (const line of lines) {
      this.#held.push(line);
      this.#heldCharacters += line.length;
    }
    if (this.#heldCharacters > heldCharactersMax) await this.#spill();
  }

  async *read(): AsyncIterableIterator<string> {
    if (this.#file !== undefined) {
      await this.#spill();
      this.#file.stream.end();
      await once(this.#file.stream, 'finish');
      const input = createReadStream(this.#file.path);
      for await (const line of createInterface({ input, crlfDelay: Infinity })) yield line;
    }
    yield* this.#held;
  }

  discard(): void {
    this.#held = [];
    this.#file?.stream.destroy();
    if (this.#file !== undefined) rmSync(this.#file.path, { force: true });
  }

  async #spill(): Promise<void> {
    if (this.#file === undefined) {
      const path = join(tmpdir(), `themis-export-${randomUUID()}`);
      this.#file = { path, stream: createWriteStream(path, { mode: 0o600 }) };
    }
    const { stream } = this.#file;
    if (!stream.write(this.#held.join('\n') + '\n')) await once(stream, 'drain');
    this.#held = [];
    this.#heldCharacters = 0;
  }
}
