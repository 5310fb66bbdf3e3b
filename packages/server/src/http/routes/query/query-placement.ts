import { isThemisError, type Awaitable } from '@themisdb/base';
import type { QueryRequest } from '@themisdb/query';
import { dataWrite, type Placement } from '../../routing/placement.ts';
import type { RequestContext } from '../../routing/request-context.ts';

interface QueryInput {
  readonly body: {
    readonly query: string;
    readonly params?: QueryRequest['params'];
    readonly consistency?: string | undefined;
    readonly options?: { readonly consistency?: string | undefined } | undefined;
  };
}

/** A query that modifies data runs on the leader, any other on the node that received it. */
export function placementOfQuery(ctx: RequestContext, { body }: QueryInput): Awaitable<Placement> {
  const { queries } = ctx.services.database;
  const read: Placement = {
    type: 'read',
    consistency: body.consistency ?? body.options?.consistency,
  };
  const ofText = (): Placement => (queries.modifies(body.query) ? dataWrite : read);
  // An invalid query modifies nothing, so any node can report its errors.
  const ofInvalid = (error: unknown): Placement => {
    if (!isThemisError(error)) throw error;
    return read;
  };
  try {
    const reading = queries.preparse({ text: body.query, namespace: ctx.namespace });
    return reading === undefined ? ofText() : reading.then(ofText).catch(ofInvalid);
  } catch (error) {
    return ofInvalid(error);
  }
}
