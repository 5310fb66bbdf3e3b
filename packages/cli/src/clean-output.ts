// Any message can quote stored text, so all that a command writes is cleaned, unless the command asks for the raw stream.
import { Writable } from 'node:stream';
import { StringDecoder } from 'node:string_decoder';
import { escapeControls } from '@themisdb/base';
import type { Terminal } from './terminal.ts';

class CleanStream extends Writable {
  readonly raw: NodeJS.WritableStream;
  readonly #decoder = new StringDecoder();

  constructor(raw: NodeJS.WritableStream) {
    super();
    this.raw = raw;
  }

  override _write(chunk: Buffer, _: unknown, done: () => void): void {
    this.raw.write(escapeControls(this.#decoder.write(chunk)));
    done();
  }
}

export function withCleanOutput(terminal: Terminal): Terminal {
  const [stdout, stderr] = [new CleanStream(terminal.stdout), new CleanStream(terminal.stderr)];
  return { ...terminal, stdout, stderr };
}

/** For the program's own control sequences. The caller must clean whatever else it writes. */
export function rawStream(stream: NodeJS.WritableStream): NodeJS.WritableStream {
  return stream instanceof CleanStream ? stream.raw : stream;
}

/** Standard output for data, which reaches a file or a pipe unchanged. */
export function dataStream({ stdout, isOutTerminal }: Terminal): NodeJS.WritableStream {
  return isOutTerminal ? stdout : rawStream(stdout);
}
