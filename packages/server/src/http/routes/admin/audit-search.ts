import { z } from 'zod';
import { AuditCheck, entryOf, type AuditEntry } from '@themisdb/auth';
import { currentCatalog } from '../../routing/placement.ts';
import type { RequestContext } from '../../routing/request-context.ts';
import { defineRoute, type Route } from '../../routing/route.ts';
import { json } from '../../transport/response.ts';

const search = z.strictObject({
  event: z.string().max(64).optional().meta({ description: 'Only entries of this event.' }),
  text: z
    .string()
    .max(256)
    .default('')
    .meta({ description: 'Only entries that contain this text, ignoring case.' }),
  before: z.coerce
    .number()
    .int()
    .min(1)
    .optional()
    .meta({ description: 'Only entries with a lower `n`.' }),
  limit: z.coerce.number().int().min(1).max(1000).default(50),
});

const found = z.object({
  node: z.int(),
  entries: z.array(
    z.looseObject({
      n: z.int(),
      time: z.string(),
      event: z.string(),
      failure: z.string().optional().meta({
        description:
          'The error code, if the operation has failed. Its `REQUEST_FAILED` is then listed only in a search for that event.',
      }),
    }),
  ),
  has_more: z.boolean(),
  events: z.array(z.string()).meta({ description: 'The events that occur in the log.' }),
  checked: z.int().meta({ description: 'The number of lines that were read.' }),
  fault: z.string().optional().meta({ description: 'The first evidence of tampering, if any.' }),
});

export const auditSearchRoutes: readonly Route[] = [
  defineRoute({
    tag: 'audit',
    method: 'GET',
    path: '/api/admin/audit/search',
    permission: 'audit:read',
    runs: currentCatalog,
    summary: 'Search the audit log of the responding node and verify its hash chain.',
    description:
      'Reads the whole log. This is a self-check by the node; use `themisdb audit verify` for a check that does not trust the node.',
    query: search,
    responses: { 200: { description: 'Matching entries, newest first.', schema: found } },
    errors: [],
    handle: async (ctx, { query }) => json(200, await searchLog(ctx, query)),
  }),
];

async function searchLog(
  { services, signal }: RequestContext,
  query: z.infer<typeof search>,
): Promise<z.infer<typeof found>> {
  const node = services.cluster.nodes.nodeId;
  const check = new AuditCheck(
    (await services.auditHeads.known()).filter((head) => head.node === node),
  );
  const events = new Set<string>();
  let newest: AuditEntry[] = [];
  let fault: string | undefined;
  let checked = 0;
  for (let position: number | undefined = 0; position !== undefined;) {
    signal.throwIfAborted();
    const page = await services.audit.read(position);
    for (const line of page.lines) {
      fault ??= check.add(line);
      const entry = entryOf(line);
      if (entry === undefined) continue;
      events.add(entry.event);
      if (isOutcome(entry)) newest = newest.map((each) => withFailure(each, entry));
      if (matches(entry, query)) newest.push(entry);
    }
    newest = newest.slice(-query.limit - 1);
    checked += page.lines.length;
    position = page.next;
  }
  return {
    node,
    entries: newest.slice(-query.limit).reverse(),
    has_more: newest.length > query.limit,
    events: [...events].sort(),
    checked,
    fault: fault ?? check.end(),
  };
}

function isOutcome({ event, entries }: AuditEntry): boolean {
  return event === 'REQUEST_FAILED' && Array.isArray(entries);
}

/** An entry is written before its operation, so a later one has the outcome. It names entries by number, because a client can repeat a request id. */
function withFailure(entry: AuditEntry, { entries, code }: AuditEntry): AuditEntry {
  return (entries as number[]).includes(entry.n) ? { ...entry, failure: code } : entry;
}

function matches(
  whole: AuditEntry,
  { event, text, before = Infinity }: z.infer<typeof search>,
): boolean {
  const { previous: _, ...entry } = whole;
  if (isOutcome(whole) && event === undefined) return false;
  if (entry.n >= before || (event !== undefined && entry.event !== event)) return false;
  return (
    text === '' || JSON.stringify(Object.values(entry)).toLowerCase().includes(text.toLowerCase())
  );
}
