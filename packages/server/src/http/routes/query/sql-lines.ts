import { utf8Encode, type Value } from '@themisdb/base';
import { sqlJsonWriter, stringifyJson, type SqlResponse } from '@themisdb/protocol';
import { runJsonStatement, type SqlRequest } from '@themisdb/sql-session';
import { problemText } from '../../../requests/problem.ts';
import type { RequestContext } from '../../routing/request-context.ts';
import { ndjsonType } from '../../transport/media-type.ts';
import type { HttpResponse } from '../../transport/response.ts';
import { responseToWrite } from '../../transport/write-response.ts';
import { Pipe } from './pipe.ts';
import { rowLines, mustFitResponse } from './query-response.ts';

const pieceLength = 64 * 1024;

/** Returns the result of a statement as NDJSON. The response becomes a stream once a query has more rows than fit one piece. */
export function sqlLines(ctx: RequestContext, request: SqlRequest): Promise<HttpResponse> {
  ctx.takeStreamSlot();
  const head = { status: 200, contentType: ndjsonType };
  let text: string | undefined;
  let pipe: Pipe | undefined;
  let begin: (response: HttpResponse) => void;
  const begun = new Promise<HttpResponse>((resolve) => (begin = resolve));
  const slice = ctx.timeSlice();
  const linesOf = (
    columns: SqlResponse['columns'],
    rows: SqlResponse['rows'],
  ): Iterable<string> => {
    text ??= `${stringifyJson({ columns })}\n`;
    return rowLines(rows as readonly Value[], sqlJsonWriter(columns));
  };
  const onRows: SqlRequest['onRows'] = async (columns, rows) => {
    for (const line of linesOf(columns, rows)) {
      const piece = text! + line;
      text = piece.length < pieceLength ? piece : '';
      if (text !== '') continue;
      if (pipe === undefined) begin({ ...head, stream: (pipe = new Pipe(ctx)) });
      await pipe.write(utf8Encode(piece));
      await slice.next();
    }
  };
  const run = async (): Promise<HttpResponse> => {
    try {
      const written = await runJsonStatement(ctx.services.sql, ctx.session, { ...request, onRows });
      const { columns, rows, ...end } = written.value;
      const pieces: Uint8Array[] = [];
      let length = 0;
      for (const line of linesOf(columns, rows)) {
        text += line;
        if (text!.length < pieceLength) continue;
        pieces.push(utf8Encode(text!));
        text = '';
        length += pieces.at(-1)!.length;
        mustFitResponse(ctx, length, written.commit);
        await slice.next();
      }
      const body = `${text!}${stringifyJson({ end })}\n`;
      const bytes = length === 0 ? undefined : Buffer.concat([...pieces, utf8Encode(body)]);
      if (pipe === undefined)
        return responseToWrite(written, () => (bytes ? { ...head, bytes } : { ...head, body }));
      pipe.end(bytes ?? utf8Encode(body));
    } catch (error) {
      if (pipe === undefined) throw error;
      pipe.end(utf8Encode(`{"error":${problemText(ctx.problemOf(error))}}\n`));
    }
    return begun;
  };
  return Promise.race([begun, run()]);
}
