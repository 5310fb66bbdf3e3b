import { throwIfAborted, utf8Encode } from '@themisdb/base';
import type { Importer } from '@themisdb/database';
import type { RequestContext } from '../../routing/request-context.ts';

const pieceLength = 64 * 1024;

/** Converts an Arrow stream to NDJSON. A row that cannot be converted is reported to the importer, and leaves a blank line. */
export async function* arrowLines(
  ctx: RequestContext,
  body: AsyncIterable<Uint8Array>,
  importer: Importer,
): AsyncIterable<Uint8Array> {
  const { ArrowReader, jsonRows } = await import('@themisdb/arrow');
  const { bodyBytesMax } = ctx.services.config.limits;
  const reader = new ArrowReader({
    messageBytesMax: bodyBytesMax,
    charge: (bytes) => ctx.memory.charge(bytes),
  });
  const slice = ctx.timeSlice();
  let line = 0;
  for await (const chunk of body) {
    for (const batch of reader.push(chunk)) {
      const rowAt = jsonRows(batch, importer.collection.columns, bodyBytesMax);
      let piece = '';
      for (let i = 0; i < batch.length; i++) {
        const row = rowAt(i);
        const isValid = typeof row === 'string';
        line++;
        piece += isValid ? `${row}\n` : '\n';
        if (isValid && piece.length < pieceLength && i + 1 < batch.length && !slice.isOver)
          continue;
        yield utf8Encode(piece);
        piece = '';
        if (!isValid) importer.add({ line, error: row });
        await slice.next();
        throwIfAborted(ctx.presence);
      }
    }
  }
  reader.finish();
}
