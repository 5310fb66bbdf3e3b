import { replaceText } from '@themisdb/base';
import {
  joinedBatches,
  rowTexts,
  type LiveSource,
  type Session,
  type Written,
} from '@themisdb/database';
import { jsonPiecesOfItems, stringifyJson, accountKinds } from '@themisdb/protocol';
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
          : [[...root.describe()].join('')];
      return [`{"data":{${memberOf(root, rows.join())}}}`];
    },
  };
}

async function respond(session: Session, roots: readonly Root[]): Promise<string> {
  const memory = session.openAccount(accountKinds.result);
  const slice = session.timeSlice();
  const members: string[] = [];
  try {
    for (const root of roots) {
      const pieces: string[] = [];
      for await (const group of piecesOfRoot(session, root))
        for (const piece of group) {
          // The text exists twice: in pieces, and as the response.
          memory.charge(2 * piece.length);
          pieces.push(piece);
          if (slice.isOver) await slice.next();
        }
      members.push(memberOf(root, pieces.join('')));
      if (slice.isOver) await slice.next();
    }
    return `{"data":{${members.join()}}}`;
  } finally {
    memory.close();
  }
}

/** Yields the JSON of a root field, without the brackets of a list. */
async function* piecesOfRoot(session: Session, root: Root): AsyncGenerator<Iterable<string>> {
  if ('describe' in root) return yield root.describe();
  let isFirst = true;
  for await (const batch of joinedBatches(session, root.query, generated)) {
    if (batch.length === 0) continue;
    if (!isFirst) yield [','];
    isFirst = false;
    // Aliases can repeat a long value, so that the JSON of one row is far larger than its memory.
    yield jsonPiecesOfItems(batch);
  }
}

function memberOf(root: Root, json: string): string {
  return `"${root.alias}":${'query' in root && root.isList ? `[${json}]` : json || 'null'}`;
}
