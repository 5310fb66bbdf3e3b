import { isObject, type Value, type ValueObject } from '@themisdb/base';
import { indexKinds } from '@themisdb/models';
import {
  models,
  type CollectionSpecBody,
  type ColumnBody,
  type ForeignKeyBody,
  type IndexSpecBody,
  type SchemaBody,
  columnTypeNames,
} from '@themisdb/protocol';
import { z } from 'zod';
import { isCompiled } from '@themisdb/catalog';

const rowExpression = z.string().refine((text) => !isCompiled(text), 'must be written in AQL');

/** Casts the output of a schema to a protocol type. The route table's test checks that the two match. */
function typed<Output>(schema: z.ZodType): z.ZodType<Output> {
  return schema as z.ZodType<Output>;
}

/** Any JSON object, passed on unchanged as an engine value. */
export const jsonObject: z.ZodType<ValueObject> = z
  .custom<ValueObject>((value) => isObject(value as Value), 'expected a JSON object')
  .meta({ type: 'object', additionalProperties: true });

export const anyJson: z.ZodType<Value> = z
  .custom<Value>(() => true)
  .meta({
    description: 'Any JSON value.',
  });

export const referenceLengthMax = 2000;

export const reference: z.ZodString = z
  .string()
  .min(1)
  .max(referenceLengthMax)
  .meta({
    description: 'An entity: a URN, or `collection/key`.',
    examples: [
      'urn:themis:document:default:users:550e8400-e29b-41d4-a716-446655440000',
      'users/ada',
    ],
  });

export const rev: z.ZodString = z
  .string()
  .regex(/^[0-9a-f]{16}$/, 'expected a version: 16 hexadecimal digits')
  .meta({ description: 'A version, as in `_rev`.', examples: ['0190f3a1b2c30000'] });

export const isolation: z.ZodEnum<{ serializable: 'serializable'; snapshot: 'snapshot' }> = z.enum([
  'serializable',
  'snapshot',
]);

const meta = {
  _key: z.string(),
  _id: z.string(),
  _rev: z.string(),
  _urn: z.string(),
};

export const entityMeta: z.ZodObject = z.object(meta).meta({ id: 'EntityMeta' });

export const entity: z.ZodType = z
  .looseObject(meta)
  .meta({ id: 'Entity', description: 'A document with its system attributes.' });

export const writeResponse: z.ZodObject = z
  .object({
    ...meta,
    _old_rev: z.string().optional(),
    _skipped: z
      .boolean()
      .optional()
      .meta({ description: 'Set if a BEFORE trigger has suppressed the write.' }),
    new: jsonObject.optional(),
    old: jsonObject.optional(),
  })
  .meta({ id: 'WriteResponse' });

export const errorBody: z.ZodObject = z
  .object({
    code: z.string(),
    message: z.string(),
    position: z.object({ line: z.int(), column: z.int(), offset: z.int() }).optional(),
    details: z.looseObject({}).optional(),
  })
  .meta({ id: 'ErrorBody' });

export const problem: z.ZodObject = z
  .object({
    type: z.string(),
    title: z.string(),
    status: z.int(),
    detail: z.string(),
    error: errorBody,
    retryable: z.boolean(),
    retry_after_ms: z.int().optional(),
    request_id: z.string(),
    doc: z.string(),
  })
  .meta({ id: 'Problem', description: 'RFC 9457 problem document.' });

const index = {
  name: z.string().optional(),
  type: z.enum(indexKinds.map(({ type }) => type)).optional(),
  fields: z.array(rowExpression).min(1).max(32).meta({
    description:
      'Attribute paths or, in a persistent index, expressions such as `LOWER(email)` and `(a + b)`.',
  }),
  unique: z.boolean().optional(),
  sparse: z.boolean().optional(),
  global: z.boolean().optional().meta({
    description:
      'Distributes the entries of a persistent index over the shards by their first value, so that an equality lookup need not ask every shard.',
  }),
  storedValues: z.array(z.string()).max(32).optional(),
  deduplicate: z.boolean().optional(),
  geoJson: z.boolean().optional().meta({
    description:
      'For a geo index: true with one field (GeoJSON or [longitude, latitude]), false with two (latitude, longitude).',
  }),
  analyzer: z.union([z.string(), jsonObject]).optional().meta({
    description:
      'For a text index: a name such as `text_de`, or a definition with `type` and `properties`. Default `text_en`.',
  }),
  params: jsonObject.optional().meta({
    description:
      'Type-specific settings. A vector index needs `dimension`, the length of its vectors, and has a `metric`: `cosine` (default), `l2` or `innerProduct`. A TTL index needs `expireAfter`, in seconds.',
  }),
};

export const indexSpec: z.ZodType<IndexSpecBody> = typed(
  z.strictObject(index).meta({ id: 'IndexSpec' }),
);

export const indexResponse: z.ZodObject = z
  .object({
    ...index,
    id: z.int(),
    name: z.string(),
    sqlName: z.string().optional().meta({ description: 'The name in SQL, if it differs.' }),
    type: z.string(),
    state: z.enum(['building', 'ready']),
    progress: z.object({ done: z.int(), total: z.int() }).optional().meta({
      description:
        'The entities indexed so far, and their estimated total. Only in the list of indexes, during a build.',
    }),
    entries: z.number(),
    selectivity: z.number(),
    inMemory: z
      .object({
        state: z.enum(['loading', 'ready']),
        entities: z.int(),
        expected: z.int(),
        waiting: z.int(),
        bytes: z.int(),
      })
      .optional()
      .meta({
        description:
          'The state of a text index, a vector index or adjacency lists on the responding node.',
      }),
  })
  .meta({ id: 'Index' });

const schemaShape = {
  rule: jsonObject,
  level: z.enum(['none', 'new', 'moderate', 'strict']).optional(),
  message: z.string().optional(),
};
export const schemaSpec: z.ZodType<SchemaBody> = typed(
  z.strictObject(schemaShape).meta({ id: 'SchemaSpec' }),
);

export const schemaResponse: z.ZodObject = z.object(schemaShape).partial();

const column = z.strictObject({
  name: z.string(),
  type: z.enum(columnTypeNames),
  notNull: z.boolean().optional(),
  unique: z.boolean().optional(),
  default: anyJson.optional(),
  precision: z.int().optional().meta({
    description:
      'For `decimal`: the total number of digits. Up to 15 the values are numbers; above, or without a precision, strings.',
  }),
  scale: z.int().optional().meta({ description: 'For `decimal`: the digits after the point.' }),
  defaultExpression: rowExpression.optional().meta({
    description:
      'An AQL expression that computes the default of each row, such as `NOW()` or `UUID()`.',
  }),
  generated: rowExpression.optional().meta({
    description:
      'An AQL expression that computes the value from other columns at every write, such as `price * quantity`.',
  }),
});

export const columns: z.ZodType<readonly ColumnBody[]> = typed(z.array(column));

export const columnChanges: z.ZodType = z.array(
  column.partial().extend({
    name: z.string(),
    precision: z.int().nullish(),
    scale: z.int().nullish(),
    defaultExpression: rowExpression.nullish(),
    generated: rowExpression.nullish(),
  }),
);

export const foreignKeys: z.ZodType<readonly ForeignKeyBody[]> = typed(
  z.array(
    z.strictObject({
      column: z.string(),
      references: z.strictObject({ collection: z.string(), column: z.string().optional() }),
      onDelete: z.enum(['restrict', 'cascade', 'set null']).optional(),
      includesShardKey: z.boolean().optional().meta({
        description:
          'The referenced entity must have the same shard key value, so that one shard checks the foreign key.',
      }),
    }),
  ),
);

const vectorSpec = z
  .strictObject({
    field: z.string().optional(),
    dimension: z.int().min(1),
    metric: z.string().optional(),
  })
  .meta({
    description:
      'For model vector: the attribute with the vectors (default `embedding`), their length, and `cosine` (default), `l2` or `innerProduct`.',
  });

export const retention: z.ZodString = z.string().meta({
  description:
    'For model timeseries: how long points are kept, as an ISO 8601 duration such as `P90D`. Default: forever.',
});

export const encryption: z.ZodType = z
  .strictObject({
    fields: z.record(z.string(), z.array(z.enum(['equality', 'prefix', 'range']))),
    keys: z.enum(['server', 'client']).optional(),
  })
  .meta({
    description:
      'Attributes that are encrypted before they are stored, each with the kinds of index search that it supports: `{"fields": {"email": ["equality"], "*": []}}`; `*` matches all other attributes. With `"keys": "client"` the clients encrypt, and the server rejects plaintext. A change can add attributes, unless the clients encrypt.',
  });

const collectionShape = {
  name: z.string(),
  model: z.enum(models).optional(),
  type: z.enum(['document', 'edge']).optional(),
  schema: schemaSpec.optional(),
  columns: columns.optional(),
  foreignKeys: foreignKeys.optional(),
  vector: vectorSpec.optional(),
  retention: retention.optional(),
  encryption: encryption.optional(),
  shardKey: z.string().optional().meta({
    description:
      'The attribute whose value determines the shard of an entity. Entities with equal values share a shard, across collections, and each `_key` begins with the value: `acme:order-9`. This setting cannot be changed later.',
  }),
  disjoint: z.boolean().optional().meta({
    description:
      'For edges with a shard key: requires the key in `_to`, like the key in `_from`, to begin with the edge’s shard key value. Traversals in every direction then stay on one shard.',
  }),
};
export const collectionSpec: z.ZodType<CollectionSpecBody> = typed(
  z.strictObject(collectionShape).meta({ id: 'CollectionSpec' }),
);

export const collectionResponse: z.ZodObject = z
  .object({
    ...collectionShape,
    id: z.int(),
    namespace: z.string(),
    indexes: z.array(indexResponse),
    count: z.number(),
    schemaVersion: z.int(),
    placement: z
      .object({ type: z.enum(['whole', 'divided', 'moving']), shard: z.string().optional() })
      .optional()
      .meta({ description: 'Where the rows lie. A whole table is on one `shard`.' }),
    sql: z
      .object({
        kind: z.string(),
        schema: z.string(),
        name: z.string(),
        primaryKey: z.array(z.string()).optional(),
      })
      .optional()
      .meta({ description: 'Set for a table, view or materialized view that SQL has defined.' }),
    access: z.looseObject({}).optional().meta({
      description:
        'The `owner`, `grants` and `policies` that SQL has given it, and `hasRowSecurity`.',
    }),
    partitioning: z.object({ by: z.string(), partitions: z.array(z.string()) }).optional(),
  })
  .meta({ id: 'Collection' });

export const shardKeyValue: z.ZodType<string | number> = z
  .union([z.string().min(1).max(2000), z.int()])
  .meta({
    description:
      'A shard key value. The request runs on the leader of the shard that owns this value, and its idempotency record is stored on that shard. This option only routes the request; it does not filter rows.',
  });
