// A materialized view has no references, and any of its values can stem from a person. An erasure therefore takes all its earlier rows.
import { toHex } from '@themisdb/base';
import { oidsIn, shownNameOf, sqlKindOf } from '@themisdb/catalog';
import type { References, Table } from '@themisdb/models';
import { themisError } from '@themisdb/protocol';
import { formatTimestamp, type LockWaitListener } from '@themisdb/storage';
import type { Session } from '../session/session.ts';
import { readErasures } from './records.ts';

const blockedMsMax = 1000;

/**
 * Finds the materialized views that may have data of a person.
 * @param subjects The oids of the person's tables.
 * @param objects All entries of the namespace, in any of their forms.
 */
export function viewsDerivedFrom(
  subjects: ReadonlySet<number>,
  references: References,
  objects: readonly Table[],
): Table[] {
  const views = objects.filter(({ sql }) => sql?.view !== undefined);
  if (!views.some(isMaterialized)) return [];
  // A view can keep a row that even the history has lost, so every table counts that could have referred to the person.
  const tables = new Set(references.tables.filter(({ oid }) => subjects.has(oid)));
  for (const table of tables) for (const { from } of references.to(table)) tables.add(from);
  const reached = new Set([...tables].flatMap((each) => references.lineOf(each)).map(oidOf));
  // A function can read any table, and so may an object that is gone.
  const harmless = new Set(objects.filter(({ sql }) => sql?.routine === undefined).map(oidOf));
  const changeable = new Set(
    objects.filter(({ sql }) => sql?.view ?? sql?.partitioning).map(oidOf),
  );
  const readsPerson = (view: Table): boolean => {
    const { text, sources, isUnpopulated } = view.sql!.view!;
    const isUnrecorded = isMaterialized(view) && isUnpopulated !== true && sources === undefined;
    return [...oidsIn(text), ...(sources ?? [])].some(
      (oid) => reached.has(oid) || !harmless.has(oid) || (isUnrecorded && changeable.has(oid)),
    );
  };
  for (let before = -1; reached.size !== before;) {
    before = reached.size;
    for (const view of views) if (readsPerson(view)) reached.add(view.oid);
  }
  return views.filter((view) => isMaterialized(view) && reached.has(view.oid));
}

/** A view that merely lost its rows would give wrong results. @throws BAD_REQUEST */
export function mustBeEmpty(views: readonly Table[]): void {
  const filled = views.filter(({ sql }) => sql!.view!.isUnpopulated !== true);
  if (filled.length > 0)
    throw themisError('BAD_REQUEST', {
      message: `these materialized views may have data of the person: ${filled.map(shownNameOf).join(', ')}; empty each with REFRESH MATERIALIZED VIEW … WITH NO DATA, erase, and refresh it`,
    });
}

/**
 * Runs `work` while no transaction fills a materialized view of the namespace, since nothing tells what an uncommitted one reads.
 * @throws BAD_REQUEST if one does.
 */
export async function whileNoViewIsFilled<Result>(
  { database: { store, env }, namespace, caller }: Session,
  work: () => Promise<Result>,
): Promise<Result> {
  const lockSession = `erasure-${toHex(env.random.bytes(8))}`;
  const holder = store.begin({ isolation: 'read committed', lockSession, namespace });
  // A timeout would also blame a view for a slow leader, so only the time behind another session counts.
  let blockedMs = 0;
  const onWait: LockWaitListener = (blockers, waitedMs) => {
    if (blockers.length > 0 && (blockedMs += waitedMs) >= blockedMsMax)
      throw themisError('BAD_REQUEST', {
        message: `a materialized view of ${namespace} is being created or refreshed; erase when that transaction has ended`,
      });
  };
  try {
    await holder.locks!.runStatement(
      () => holder.schema!.lockName(`erasures ${namespace}`, 'share'),
      { signal: caller.signal, onWait },
    );
    return await work();
  } finally {
    holder.rollback();
  }
}

/**
 * Keeps erasures away until the end of a transaction that is about to fill a materialized view, and moves its snapshot past the last.
 * @throws WRITE_CONFLICT if its isolation level forbids that.
 */
export async function excludeErasures(session: Session): Promise<void> {
  const { database, namespace, schemaTransaction: transaction } = session;
  await transaction!.schema!.lockName(`erasures ${namespace}`, 'intent');
  const last = (await readErasures(database)).findLast((each) => each.namespace === namespace);
  if (last !== undefined && formatTimestamp(transaction!.readTimestamp) < last.version)
    await transaction!.schema!.advance();
}

const oidOf = ({ oid }: Table): number => oid;
const isMaterialized = (view: Table): boolean => sqlKindOf(view) === 'materialized view';
