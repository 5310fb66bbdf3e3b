import { z } from 'zod';
import { isArray, type Value } from '@themisdb/base';
import { TimeSeries } from '@themisdb/database';
import type {
  SeriesAggregateRequest,
  SeriesPutRequest,
  SeriesQueryRequest,
} from '@themisdb/protocol';
import { dataRead, dataWrite } from '../../routing/placement.ts';
import { defineRoute, type Route } from '../../routing/route.ts';
import { json } from '../../transport/response.ts';
import { responseToWrite } from '../../transport/write-response.ts';

/** The schema of a long array. Its elements are validated later, by storage. */
function column(description: string, items: object): z.ZodType {
  return z
    .custom<readonly Value[]>((value) => isArray(value as Value), 'expected an array')
    .meta({ type: 'array', items, description });
}

const tagValue = z.union([z.string(), z.number(), z.boolean()]);
const tags = z.record(z.string(), tagValue);
const time = z.union([z.number(), z.string()]).meta({
  description: 'Milliseconds since 1970, or an ISO 8601 date.',
});
const timeItem = { type: ['number', 'string'] };

const putRequest = z
  .strictObject({
    collection: z.string(),
    series: z
      .array(
        z.strictObject({
          tags: tags.optional(),
          times: column('Milliseconds since 1970, or ISO 8601 dates.', timeItem),
          values: column('One value for each time.', { type: 'number' }),
        }),
      )
      .optional()
      .meta({ description: 'Points in columnar form, grouped by series.' }),
    points: column('Individual points: `{"tags": {…}, "time": …, "value": …}`.', {
      type: 'object',
    }).optional(),
  })
  .meta({ id: 'SeriesPutRequest' }) as unknown as z.ZodType<SeriesPutRequest>;

const place = {
  collection: z.string(),
  tags: z
    .record(z.string(), z.union([tagValue, z.array(tagValue)]))
    .optional()
    .meta({
      description:
        'Selects the series that have at least these tags. A list matches any of its values.',
    }),
  from: time.optional(),
  to: time.optional().meta({ description: 'The end of the range (exclusive).' }),
};

const queryRequest = z
  .strictObject({
    ...place,
    limit: z.int().min(1).max(1_000_000).optional().meta({
      description: 'Maximum number of points of each series. Default 1000.',
    }),
    keep: z.enum(['first', 'last']).optional().meta({
      description: 'Which points `limit` keeps. Default `first`.',
    }),
  })
  .meta({ id: 'SeriesQueryRequest' }) as unknown as z.ZodType<SeriesQueryRequest>;

const aggregateRequest = z
  .strictObject({
    ...place,
    every: z.union([z.string(), z.number()]).optional().meta({
      description:
        'Bucket size: an ISO 8601 duration such as "PT5M", or milliseconds. Default: a single bucket.',
    }),
    timezone: z.string().optional().meta({
      description:
        'The time zone of the buckets, such as "Europe/Berlin", and of a `from` or `to` without an offset. Default: UTC.',
    }),
    functions: z.array(z.string()).min(1).max(20).meta({
      description:
        'avg, min, max, sum, count, first, last, stddev, increase, rate (per second), median, p99 and other percentiles.',
    }),
    by: z.array(z.string()).max(20).optional().meta({
      description:
        'The tags by which series are grouped. An empty list combines all series. Default: one group per series.',
    }),
    fill: z
      .union([z.enum(['none', 'null', 'previous', 'linear']), z.number()])
      .optional()
      .meta({ description: 'Fills buckets without points. Default `none`: they are left out.' }),
  })
  .meta({ id: 'SeriesAggregateRequest' }) as unknown as z.ZodType<SeriesAggregateRequest>;

const numbers = z.array(z.number());
const putResponse = z
  .object({
    written: z.int(),
    refused: z.array(
      z.object({
        series: z.int().optional(),
        point: z.int(),
        error: z.object({ code: z.string(), message: z.string() }),
      }),
    ),
    merged: z
      .array(z.object({ series: z.int().optional(), point: z.int() }))
      .optional()
      .meta({
        description: 'The points that replaced another one in the same millisecond, if any.',
      }),
  })
  .meta({ id: 'SeriesPutResponse' });
const queryResponse = z
  .object({
    series: z.array(z.object({ tags, times: numbers, values: numbers, has_more: z.boolean() })),
  })
  .meta({ id: 'SeriesQueryResponse' });
const aggregateResponse = z
  .object({
    series: z.array(
      z.object({
        tags,
        times: numbers,
        columns: z.record(z.string(), z.array(z.number().nullable())),
      }),
    ),
  })
  .meta({ id: 'SeriesAggregateResponse' });

const tag = 'time series';
const errors = ['COLLECTION_NOT_FOUND', 'MODEL_MISMATCH', 'INVALID_POINT'] as const;

export const seriesRoutes: readonly Route[] = [
  defineRoute({
    tag,
    method: 'POST',
    path: '/ts/put',
    runs: dataWrite,
    permission: 'entity:write',
    summary: 'Write points of time series.',
    description:
      'All points are written atomically, and missing series are created. A point replaces an existing point with the same time. Times are rounded down to milliseconds. A point is listed in `merged`, and not counted as `written`, if it replaces another point of the same request, or if it replaces a stored point only because its time was rounded. Points older than the retention period are skipped and listed in `refused`.',
    headers: ['X-Themis-Transaction', 'Idempotency-Key'],
    body: { schema: putRequest },
    responses: { 200: { description: 'The points are stored durably.', schema: putResponse } },
    errors,
    async handle(ctx, { body }) {
      const written = await new TimeSeries(ctx.session).put(body);
      return responseToWrite(written, (response) => json(200, response));
    },
  }),
  defineRoute({
    tag,
    method: 'POST',
    path: '/ts/query',
    runs: dataRead,
    permission: 'entity:read',
    summary: 'Read points of time series.',
    headers: ['X-Themis-Transaction'],
    body: { schema: queryRequest },
    responses: { 200: { description: 'Series with points in the range.', schema: queryResponse } },
    errors: [...errors, 'LIMIT_EXCEEDED'],
    async handle(ctx, { body }) {
      return json(200, await new TimeSeries(ctx.session).query(body));
    },
  }),
  defineRoute({
    tag,
    method: 'POST',
    path: '/ts/aggregate',
    runs: dataRead,
    permission: 'entity:read',
    summary: 'Aggregate time series into time buckets.',
    description:
      'Aggregates are computed from the raw points, so late points are included immediately. `increase` and `rate` (per second) assume that a counter rises linearly between its points, and treat a decrease as a counter reset. These two functions, and the fill modes `previous` and `linear`, also use the nearest points outside the range. With other fill modes, the increase during a bucket without points is added to the next bucket that has points.',
    headers: ['X-Themis-Transaction'],
    body: { schema: aggregateRequest },
    responses: {
      200: {
        description: 'The starts of the buckets, and a column for each function.',
        schema: aggregateResponse,
      },
    },
    errors: [...errors, 'INVALID_FIELD', 'LIMIT_EXCEEDED'],
    async handle(ctx, { body }) {
      return json(200, await new TimeSeries(ctx.session).aggregate(body));
    },
  }),
];
