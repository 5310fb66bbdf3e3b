import type * as Arrow from '@themisdb/arrow';
import { concatBytes } from '@themisdb/base';
import { problemText } from '../../../requests/problem.ts';
import type { RequestContext } from '../../routing/request-context.ts';
import { arrowType } from '../../transport/media-type.ts';
import type { HttpResponse } from '../../transport/response.ts';
import { Pipe } from './pipe.ts';

/**
 * Runs a query. It calls `open` once, and passes its rows to the returned function, which waits for a slow client. A row
 * is encoded in one step, so `mustFit` refuses one that would take long.
 */
type Produce<Row> = (
  arrow: typeof Arrow,
  open: (
    writer: Arrow.ArrowWriter<Row>,
    mustFit: (row: Row) => void,
  ) => (rows: readonly Row[]) => Promise<void>,
) => Promise<unknown>;

/**
 * Streams the rows of a query as Arrow. The response begins with the first record batch, so that an earlier error has
 * its usual status. A later error ends the stream.
 */
export async function arrowResponse<Row>(
  ctx: RequestContext,
  produce: Produce<Row>,
): Promise<HttpResponse> {
  ctx.takeStreamSlot();
  const arrow = await import('@themisdb/arrow');
  const slice = ctx.timeSlice();
  const head = { status: 200, contentType: arrowType };
  let writer: Arrow.ArrowWriter<Row>;
  let pipe: Pipe | undefined;
  let begin: (response: HttpResponse) => void;
  const begun = new Promise<HttpResponse>((resolve) => (begin = resolve));
  const add = async (rows: readonly Row[], mustFit: (row: Row) => void): Promise<void> => {
    for (const row of rows) mustFit(row);
    for (const batch of writer.add(rows)) {
      if (pipe === undefined) {
        begin({ ...head, stream: (pipe = new Pipe(ctx)) });
        await pipe.write(writer.schema);
      }
      await pipe.write(batch);
      await slice.next();
    }
  };
  const run = async (): Promise<HttpResponse> => {
    try {
      await produce(arrow, (opened, mustFit) => {
        writer = opened;
        return (rows) => add(rows, mustFit);
      });
      const last = concatBytes(writer.flush(), arrow.endOfStream);
      if (pipe === undefined) return { ...head, bytes: concatBytes(writer.schema, last) };
      pipe.end(last);
    } catch (error) {
      if (pipe === undefined) throw error;
      pipe.end(arrow.failureOfStream(problemText(ctx.problemOf(error))));
    }
    return begun;
  };
  return Promise.race([begun, run()]);
}
