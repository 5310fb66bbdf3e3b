// A materialized view has no references, and any of its values can stem from a person. An erasure therefore takes all its earlier rows.
import { hasCode, toHex } from '@themisdb/base';
import {
  entryWithOid,
  oidsIn,
  shownNameOf,
  sqlKindOf,
  type CollectionInfo,
} from '@themisdb/catalog';
import type { References, Table } from '@themisdb/models';
import { themisError } from '@themisdb/protocol';
import type { Session } from '../session/session.ts';

const lockWaitMs = 1000;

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
  const readsPerson = ({ sql }: Table): boolean =>
    oidsIn(sql!.view!.text).some((oid) => reached.has(oid) || !harmless.has(oid));
  for (let before = -1; reached.size !== before;) {
    before = reached.size;
    for (const view of views) if (readsPerson(view)) reached.add(view.oid);
  }
  return views.filter((view) => isMaterialized(view) && reached.has(view.oid));
}

/**
 * Runs `work` while some views are unpopulated, and keeps them so. A view that merely lost its rows would give wrong results.
 * @throws BAD_REQUEST if one is populated, or is being refreshed.
 */
export async function whileEmpty<Result>(
  { database: { store, env }, namespace, caller }: Session,
  views: readonly Table[],
  work: () => Promise<Result>,
): Promise<Result> {
  if (views.length === 0) return await work();
  const lockSession = `erasure-${toHex(env.random.bytes(8))}`;
  const holder = store.begin({ isolation: 'read committed', lockSession, namespace });
  const lock = async (): Promise<CollectionInfo[]> => {
    const schema = holder.schema!;
    const present = views.flatMap(
      ({ oid }) => entryWithOid(schema.catalog(), namespace, oid) ?? [],
    );
    const filled = present.filter(({ sql }) => sql!.view!.isUnpopulated !== true);
    if (filled.length === 0) await schema.dependOn(present);
    return filled;
  };
  try {
    let filled: readonly Table[];
    try {
      filled = await holder.locks!.runStatement(lock, {
        signal: caller.signal,
        timeoutMs: lockWaitMs,
      });
    } catch (error) {
      if (!hasCode(error, 'SQL_INVALID_STATE')) throw error;
      filled = views;
    }
    if (filled.length === 0) return await work();
    throw themisError('BAD_REQUEST', {
      message: `these materialized views may have data of the person: ${filled.map(shownNameOf).join(', ')}; empty each with REFRESH MATERIALIZED VIEW … WITH NO DATA, erase, and refresh it`,
    });
  } finally {
    holder.rollback();
  }
}

const oidOf = ({ oid }: Table): number => oid;
const isMaterialized = (view: Table): boolean => sqlKindOf(view) === 'materialized view';
