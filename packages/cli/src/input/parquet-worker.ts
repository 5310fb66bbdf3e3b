// Decodes a Parquet file, and responds to each message with the next record batch. Any failure ends the thread.

import { open } from 'node:fs/promises';
import { parentPort, workerData } from 'node:worker_threads';
import { ParquetFile, type RecordBatch } from 'parquet-wasm/node';
import { leafExtensions, shapeExtensions, variantColumn } from './parquet-types.ts';
import { verifyParquet } from './parquet-checks.ts';
import { readThrift } from './thrift.ts';

export interface ParquetMessage {
  /** An Arrow stream of one batch, or undefined after the last. */
  readonly stream: Uint8Array | undefined;
  readonly rowsTotal: number;
  readonly extensions: readonly (string | undefined)[];
  /** The result of `shapeExtensions`. */
  readonly shapes: ReadonlyMap<string, string>;
  readonly variant: string | undefined;
}

const handle = await open(workerData as string);
const { size } = await handle.stat();
// The blobs of `fs.openAsBlob` cannot address more than 4 GiB.
const blob = {
  size,
  slice: (start: number, end: number) => ({
    async arrayBuffer() {
      if (start < 0 || end > size) throw new Error('an offset points outside the file');
      const bytes = new Uint8Array(end - start);
      await handle.read(bytes, 0, bytes.length, start);
      return bytes.buffer;
    },
  }),
};
const file = await ParquetFile.fromFile(blob as unknown as Blob);
const bytesAt = async (start: number, end: number) =>
  Buffer.from(await blob.slice(start, end).arrayBuffer());
const footerBytes = (await bytesAt(size - 8, size - 4)).readUInt32LE();
const footer = readThrift(await bytesAt(size - 8 - footerBytes, size - 8)).fields;
await verifyParquet(footer, bytesAt);
const extensions = leafExtensions(footer);
const rowsTotal = file.metadata().fileMetadata().numRows();
const shapes = shapeExtensions(file.metadata().fileMetadata().keyValueMetadata().get('geo'));
const batches = (
  (await file.stream({ batchSize: 4_096, concurrency: 1 })) as ReadableStream<RecordBatch>
).getReader();

// A file without rows has no batch, and responds with its schema first.
const schemas = rowsTotal === 0 ? [file.schema().intoIPCStream()] : [];

parentPort!.on('message', () => {
  void batches.read().then(({ value }) =>
    parentPort!.postMessage({
      stream: value?.intoIPCStream() ?? schemas.pop(),
      extensions,
      shapes,
      variant: variantColumn(footer),
      rowsTotal,
    } satisfies ParquetMessage),
  );
});
