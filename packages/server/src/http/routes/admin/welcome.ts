import { errorSpec, isErrorCode, themisError, version, type ErrorCode } from '@themisdb/protocol';
import { z } from 'zod';
import type { RequestContext } from '../../routing/request-context.ts';
import { here } from '../../routing/placement.ts';
import { defineRoute, type Route } from '../../routing/route.ts';
import { json, type HttpResponse } from '../../transport/response.ts';
import { jsonType, negotiate } from '../../transport/media-type.ts';
import { originOf } from '../../transport/origin.ts';

const place = {
  tag: 'server',
  method: 'GET',
  permission: 'public',
  isAlwaysServed: true,
  runs: here,
} as const;
const htmlType = 'text/html';

/** Routes that describe the server and explain error codes. */
export const welcomeRoutes: readonly Route[] = [
  defineRoute({
    ...place,
    path: '/',
    summary: 'Describe the server and list its main URLs.',
    description: 'Browsers are redirected to the web console.',
    responses: { 200: { description: 'Name, version and URLs.', schema: z.looseObject({}) } },
    errors: [],
    handle: (ctx) => json(200, welcome(originOf(ctx))),
  }),
  defineRoute({
    ...place,
    path: '/errors/{code}',
    summary: 'Explain an error and what to do about it.',
    description: 'The `doc` link of every error leads here. Browsers get an HTML page.',
    params: { code: 'A code, as in `error.code`.' },
    headers: ['Accept'],
    responses: {
      200: {
        description: 'The error.',
        schema: z.looseObject({}),
        mediaTypes: [jsonType, htmlType],
      },
    },
    errors: [],
    handle: (ctx, { params }) => explain(ctx, params['code']!),
  }),
];

function welcome(origin: string): object {
  return {
    name: 'ThemisDB',
    version,
    console: `${origin}/ui/`,
    documentation: `${origin}/docs/`,
    collections: `${origin}/collections`,
    query: `curl ${origin}/query/aql -H 'content-type: application/json' -d '{"query": "RETURN 1 + 1"}'`,
    routes: `${origin}/openapi.json`,
    health: `${origin}/readyz`,
    metrics: `${origin}/metrics`,
  };
}

function explain(ctx: RequestContext, name: string): HttpResponse {
  const code = name.toUpperCase();
  if (!isErrorCode(code)) {
    throw themisError('INVALID_FIELD', {
      message: `there is no error ${JSON.stringify(name.slice(0, 100))}`,
    });
  }
  const { status, meaning, retryable = false } = errorSpec(code);
  if (negotiate(ctx.header('accept'), [jsonType, htmlType]) === jsonType)
    return json(200, { code, meaning, status, retryable });
  return page(code, { status, meaning, retryable });
}

interface Facts {
  readonly status: number;
  readonly meaning: string;
  readonly retryable: boolean;
}

/** An HTML page about an error code. It contains nothing from the request. */
function page(code: ErrorCode, { status, meaning, retryable }: Facts): HttpResponse {
  const again = retryable
    ? 'The same request may succeed later.'
    : 'The request has to be changed.';
  const body = `<!doctype html>
<html lang="en"><meta charset="utf-8"><meta name="viewport" content="width=device-width">
<title>${code} · ThemisDB</title>
<body style="font: 16px/1.5 system-ui; max-width: 40em; margin: 4em auto; padding: 0 1em">
<h1>${code}</h1>
<p>${escapeHtml(meaning)}</p>
<p>${again} HTTP status ${status}.</p>
<p>In the documentation: <a href="/docs/reference/errors.html#${code.toLowerCase()}">all errors</a>,
<a href="/docs/how-to/troubleshoot.html">troubleshooting</a>.</p>
</body></html>
`;
  const headers = { 'content-security-policy': "default-src 'none'; style-src 'unsafe-inline'" };
  return { status: 200, contentType: 'text/html; charset=utf-8', body, headers };
}

function escapeHtml(text: string): string {
  return text.replaceAll('&', '&amp;').replaceAll('<', '&lt;');
}
