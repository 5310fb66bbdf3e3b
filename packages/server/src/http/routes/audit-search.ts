import { z } from 'zod';
import { AuditCheck, entryOf, type AuditEntry } from '../../audit/audit-chain.ts';
import type { Exchange } from '../routing/exchange.ts';
import { fresh } from '../routing/placement.ts';
import { defineRoute, type Route } from '../routing/route.ts';
import { json } from '../wire/answer.ts';

const search = z.strictObject({
  event: z.string().max(64).optional().meta({ description: 'Only entries of this event.' }),
  text: z
    .string()
    .max(256)
    .default('')
    .meta({ description: 'Only entries that contain this, in any case.' }),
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
  entries: z.array(z.looseObject({ n: z.int(), time: z.string(), event: z.string() })),
  has_more: z.boolean(),
  events: z.array(z.string()).meta({ description: 'The events that occur in the log.' }),
  checked: z.int().meta({ description: 'The number of lines that were read.' }),
  fault: z.string().optional().meta({ description: 'The first sign that the log was changed.' }),
});

export const auditSearchRoutes: readonly Route[] = [
  defineRoute({
    tag: 'audit',
    method: 'GET',
    path: '/api/admin/audit/search',
    permission: 'audit:read',
    runs: fresh,
    summary:
      'Find the newest entries in the audit log of the node that answers, and check its chain.',
    description:
      'It reads the whole log. The node checks itself here; `themis-admin audit verify` does not have to trust it.',
    query: search,
    answers: { 200: { description: 'The newest first.', schema: found } },
    errors: [],
    handle: async (exchange, { query }) => json(200, await searchLog(exchange, query)),
  }),
];

async function searchLog(
  { services, signal }: Exchange,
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

function matches(
  { previous: _, ...entry }: AuditEntry,
  { event, text, before = Infinity }: z.infer<typeof search>,
): boolean {
  if (entry.n >= before || (event !== undefined && entry.event !== event)) return false;
  return (
    text === '' || JSON.stringify(Object.values(entry)).toLowerCase().includes(text.toLowerCase())
  );
}
