import { replaceText } from '@themisdb/base';
import {
  holderOf,
  joinedBatches,
  rowTexts,
  type LiveSource,
  type Session,
  type Written,
} from '@themisdb/database';
import { memoryExhausted, stringifyJson } from '@themisdb/protocol';
import { formatTimestamp } from '@themisdb/storage';
import type { GraphqlEngine, GraphqlRequest, Root } from './engine.ts';
import { withoutLiterals } from './document.ts';

const generated = { hasSqlComparisons: true };

/** Runs the root fields on one snapshot, and returns the JSON of the response. */
export function runQuery(session: Session, roots: readonly Root[]): Promise<string> {
  return session.read((transaction) => respond(session.within(transaction), roots));
}

/** Runs the root fields in order, in one transaction. */
export function runMutation(session: Session, roots: readonly Root[]): Promise<Written<string>> {
  return session.write(async (transaction) => {
    const text = await respond(session.within(transaction), roots);
    const provisional = formatTimestamp(transaction.provisionalVersion);
    return (rev) => replaceText(text, provisional, rev);
  });
}

/** The only row of the live query is the response. Each run compiles the request for the current catalog. */
export function subscriptionSource(engine: GraphqlEngine, request: GraphqlRequest): LiveSource {
  return {
    key: stringifyJson([request.query, request.operationName ?? null, request.variables ?? null]),
    describe: () => withoutLiterals(request.query),
    async run(session, { liveRowsMax }) {
      const root = engine.compile(session.catalog, session.namespace, request)[0]!;
      const rows =
        'query' in root
          ? await rowTexts(joinedBatches(session, root.query, generated), liveRowsMax)
          : [root.describe()];
      return [`{"data":{${memberOf(root, rows)}}}`];
    },
  };
}

async function respond(session: Session, roots: readonly Root[]): Promise<string> {
  const memory = session.database.queries.memory.lease(holderOf(session.caller.principal));
  const charged = (text: string): string => {
    // The text exists twice: in pieces, and as the response.
    if (!memory.tryAdd(2 * text.length)) throw memoryExhausted(memory);
    return text;
  };
  const slice = session.timeSlice();
  const members: string[] = [];
  try {
    for (const root of roots) {
      if (slice.isOver) await slice.next();
      const pieces: string[] = [];
      if ('describe' in root) pieces.push(charged(root.describe()));
      else
        for await (const batch of joinedBatches(session, root.query, generated))
          pieces.push(charged(stringifyJson(batch).slice(1, -1)));
      members.push(memberOf(root, pieces));
    }
    return `{"data":{${members.join()}}}`;
  } finally {
    memory.close();
  }
}

function memberOf(root: Root, pieces: readonly string[]): string {
  return `"${root.alias}":${'query' in root && root.isList ? `[${pieces.join()}]` : (pieces[0] ?? 'null')}`;
}
