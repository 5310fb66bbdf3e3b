import { hasCode } from '@themisdb/base';
import type {
  BatchGetResponse,
  BatchPutItem,
  BatchWriteResponse,
  BatchWriteResult,
} from '@themisdb/protocol';
import { bodyText } from './body-text.ts';
import type { CallOptions } from './caller.ts';
import { errorFromBody, looksLikeUrn, themisError } from '@themisdb/protocol';
import type { Session } from './session.ts';
import type { Entity, WriteOptions, WriteResult } from './types.ts';

/** Reads and writes of single entities, named by URN or `collection/key`. */
export class EntityCalls {
  readonly #session: Session;

  constructor(session: Session) {
    this.#session = session;
  }

  async get<T>(reference: string, options?: CallOptions): Promise<Entity<T> | undefined> {
    if (options === undefined && this.#session.reads !== undefined) {
      return (await this.#session.reads.read(reference)) as Entity<T> | undefined;
    }
    try {
      const path = entityPath(reference);
      const response = await this.#session.call({
        method: 'GET',
        path,
        placement: this.#session.placementOf(reference),
        isRepeatable: true,
        ...options,
      });
      return response.body as Entity<T>;
    } catch (error) {
      if (hasCode(error, 'ENTITY_NOT_FOUND')) return undefined;
      throw error;
    }
  }

  async put(reference: string, document: object, options?: WriteOptions): Promise<WriteResult> {
    const { writes } = this.#session;
    const sendSingle = (body: string): Promise<WriteResult> =>
      this.#write('PUT', reference, body, options);
    if (document === undefined) return this.#write('PUT', reference, undefined, options);
    // A put by URN is never batched. It must create the collection if that is missing, which a batch request
    // does not do.
    const mayCombine = writes !== undefined && options === undefined && !looksLikeUrn(reference);

    return mayCombine
      ? writes.put(reference, bodyText(document), sendSingle)
      : sendSingle(bodyText(document));
  }

  async patch(reference: string, patch: object, options?: WriteOptions): Promise<WriteResult> {
    return this.#write(
      'PATCH',
      reference,
      patch === undefined ? undefined : bodyText(patch),
      options,
    );
  }

  async delete(reference: string, options?: WriteOptions): Promise<WriteResult> {
    return this.#write('DELETE', reference, undefined, options);
  }

  async batchGet<T>(
    references: readonly string[],
    options?: CallOptions,
  ): Promise<(Entity<T> | undefined)[]> {
    const response = await this.#session.call({
      method: 'POST',
      path: '/batch/get',
      json: { items: references },
      placement: this.#session.placementOf(references[0]),
      isRepeatable: true,
      ...options,
    });
    return (response.body as BatchGetResponse).results.map((result) => {
      if ('entity' in result) return result.entity as Entity<T>;
      if (result.error.code === 'ENTITY_NOT_FOUND') return undefined;
      throw errorFromBody(result.error);
    });
  }

  async batchPut(
    items: readonly BatchPutItem[],
    options?: WriteOptions,
  ): Promise<BatchWriteResponse> {
    const { caller, namespace } = this.#session;
    const first = caller.routes.referenceOf(namespace, items?.[0]);
    const isAnywhere =
      first === undefined && caller.routes.isSpreadByUuid(namespace, items?.[0]?.collection);
    return this.#batchWrite('/batch/put', { items, first, isAnywhere }, options);
  }

  async batchDelete(
    references: readonly string[],
    options?: WriteOptions,
  ): Promise<BatchWriteResponse> {
    return this.#batchWrite(
      '/batch/delete',
      { items: references, first: references?.[0] },
      options,
    );
  }

  /** Returns the results if all writes succeeded, and otherwise throws the first error. */
  static mustSucceed(response: BatchWriteResponse): WriteResult[] {
    return response.results.map((result: BatchWriteResult) => {
      if ('error' in result) throw errorFromBody(result.error);
      return result;
    });
  }

  async #batchWrite(
    path: string,
    {
      items,
      first,
      isAnywhere,
    }: {
      readonly items: readonly unknown[];
      readonly first: unknown;
      readonly isAnywhere?: boolean;
    },
    options: WriteOptions | undefined,
  ): Promise<BatchWriteResponse> {
    const response = await this.#session.write(
      {
        method: 'POST',
        path,
        json: { items },
        isAnywhere,
        placement: typeof first === 'string' ? this.#session.placementOf(first) : undefined,
        timeoutMs: options?.timeoutMs,
        signal: options?.signal,
      },
      options?.idempotencyKey,
    );
    return response.body as BatchWriteResponse;
  }

  async #write(
    method: string,
    reference: string,
    body: string | undefined,
    options: WriteOptions | undefined,
  ): Promise<WriteResult> {
    const headers: Record<string, string> = {};
    if (body !== undefined) headers['content-type'] = 'application/json';
    if (options?.ifMatch !== undefined) headers['if-match'] = `"${options.ifMatch}"`;
    if (options?.ifNoneMatch !== undefined) headers['if-none-match'] = options.ifNoneMatch;
    const response = await this.#session.write(
      {
        method,
        path: entityPath(reference),
        placement: this.#session.placementOf(reference),
        headers,
        body,
        after: this.#session.writes?.batchOf(reference),
        timeoutMs: options?.timeoutMs,
        signal: options?.signal,
      },
      options?.idempotencyKey,
    );
    return response.body as WriteResult;
  }
}

/** Returns the URL path of an entity. Throws BAD_UTF8 if `reference` has a lone surrogate. */
function entityPath(reference: string): string {
  try {
    return `/entity/${encodeURIComponent(reference)}`;
  } catch (cause) {
    const message = 'the name of the entity has a lone surrogate';
    throw themisError('BAD_UTF8', { message, cause });
  }
}
