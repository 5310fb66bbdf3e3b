import { hasCode } from '@themisdb/base';
import { parseUrn, themisError } from '@themisdb/protocol';
import type { EntityCalls } from './entity-calls.ts';
import type { Entity } from './types.ts';

/**
 * The calls that name an entity by model, collection and UUID. They build its URN and call
 * `EntityCalls`. A missing collection counts as empty, because the first `put` creates it.
 */
export class ModelCalls {
  readonly #entities: EntityCalls;
  readonly #namespace: string;

  constructor(entities: EntityCalls, namespace: string) {
    this.#entities = entities;
    this.#namespace = namespace;
  }

  /** Reads an entity. `name` is the collection name or, if `uuid` is undefined, `collection:key`. */
  async get<T>(model: string, name: string, uuid: string | undefined): Promise<Entity<T> | null> {
    const reference = uuid === undefined ? name : this.#urn(model, name, uuid);
    const entity = await unlessMissing(this.#entities.get<T>(reference));
    if (entity === undefined) return null;
    const actual = parseUrn(entity._urn).model;
    if (actual === model) return entity;
    throw themisError('MODEL_MISMATCH', {
      message: `${name} has the model ${actual}, not ${model}`,
      details: { model: actual },
    });
  }

  async put(model: string, collection: string, uuid: string, document: object): Promise<boolean> {
    await this.#entities.put(this.#urn(model, collection, uuid), document);
    return true;
  }

  async delete(model: string, collection: string, uuid: string): Promise<boolean> {
    const removed = await unlessMissing(this.#entities.delete(this.#urn(model, collection, uuid)));
    return removed !== undefined;
  }

  async batchGet<T>(
    model: string,
    collection: string,
    uuids: readonly string[],
  ): Promise<(Entity<T> | null)[]> {
    const urns = uuids.map((uuid) => this.#urn(model, collection, uuid));
    const found = await unlessMissing(this.#entities.batchGet<T>(urns));
    return urns.map((_, i) => found?.[i] ?? null);
  }

  #urn(model: string, collection: string, uuid: string): string {
    return `urn:themis:${model}:${this.#namespace}:${collection}:${uuid}`;
  }
}

async function unlessMissing<T>(call: Promise<T>): Promise<T | undefined> {
  try {
    return await call;
  } catch (error) {
    if (hasCode(error, 'ENTITY_NOT_FOUND', 'COLLECTION_NOT_FOUND', 'NAMESPACE_NOT_FOUND'))
      return undefined;
    throw error;
  }
}
