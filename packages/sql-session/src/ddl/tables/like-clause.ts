import { mustBeAllowed } from '@themisdb/database';
// CREATE TABLE … (LIKE source INCLUDING …).

import { mustRelation, sqlTree, tableColumns, storedExpression } from '@themisdb/planner';
import { sqlError, type pg } from '@themisdb/sql';
import {
  encryptionOf,
  hasServerKeys,
  type SqlDefinition,
  type StoredSql,
  collectionNameOf,
} from '@themisdb/catalog';
import { columnOfType, type DraftIndex, type TableDraft } from './table-draft.ts';
import { distinctNames } from '../../system-catalog/tables/operator-classes.ts';
import { withFields } from './derived-encryption.ts';

/** The bits of `TableLikeClause.options`. */
const included = {
  comments: 1,
  compression: 2,
  constraints: 4,
  defaults: 8,
  generated: 16,
  identity: 32,
  indexes: 64,
  storage: 256,
} as const;

export function addLike(draft: TableDraft, { relation, options = 0 }: pg.TableLikeClause): void {
  const { ddl } = draft;
  const source = mustRelation(relation!, ddl.schema);
  if (source.sql?.kind !== 'composite')
    mustBeAllowed(ddl.session.caller, 'entity:read', ddl.session.isAllowed, source);
  const includes = (part: keyof typeof included): boolean => (options & included[part]) !== 0;
  for (const column of tableColumns(source).filter(({ isHidden }) => isHidden !== true)) {
    const { name, spec } = column;
    const { expression, identity, sequence, comment, collation, tuning } = spec?.sql ?? {};
    if (draft.hasColumn(name)) throw sqlError('42701', `column "${name}" specified more than once`);
    draft.columns.push({ ...columnOfType(name, column), notNull: column.isNotNull || undefined });
    const searches = hasServerKeys(source)
      ? encryptionOf(source, column.attribute ?? name)
      : undefined;
    if (searches !== undefined)
      draft.encryption = withFields(draft.encryption, { [draft.column(name).name]: searches });
    const [storage, compression] = (['storage', 'compression'] as const).map((part) =>
      includes(part) ? tuning?.[part] : undefined,
    );
    draft.change(name, {}, { collation, tuning: { storage, compression, dimensions: 0 } });
    if (includes('comments')) draft.change(name, {}, { comment });
    const { generated, default: preset, defaultExpression } = spec ?? {};
    if (includes(generated === undefined ? 'defaults' : 'generated'))
      draft.change(name, { generated, default: preset, defaultExpression }, { expression });
    if (identity === undefined || !includes('identity')) continue;
    const own = ddl.freeName(draft, [name], 'seq', (each) => draft.sequences.has(each));
    const original = ddl.relations.ofCollection(collectionNameOf(sequence!, source.sql?.schema));
    draft.sequences.set(own, original!.collection.sql!.sequence!);
    draft.change(name, {}, { identity, sequence: own });
  }
  if (includes('constraints'))
    draft.checks.push(
      ...(source.sql?.checks ?? [])
        .filter(({ isBound }) => !isBound)
        .map((check) => ({ ...check, isNotValid: undefined })),
    );
  if (includes('indexes')) {
    addIndexes(draft, source.sql, includes('comments'));
    if (source.columns !== undefined) draft.shardKey ??= source.shardKey;
  }
  if (includes('comments'))
    draft.constraintComments = [
      ...draft.constraintComments,
      ...(source.sql?.constraintComments ?? []),
    ];
}

export function addIndexes(
  draft: TableDraft,
  sql:
    | (Pick<SqlDefinition, 'indexComments'> & {
        readonly indexes?: readonly DraftIndex[] | undefined;
      })
    | undefined,
  hasComments: boolean,
): void {
  const { ddl } = draft;
  const nameOf = (text: StoredSql): string =>
    sqlTree.columnNameOf(storedExpression(text, ddl.schema)) ?? 'expr';
  for (const index of sql?.indexes ?? []) {
    const isPrimary = index.constraint === 'primary';
    if (isPrimary && draft.primaryKey !== undefined)
      throw sqlError('42P16', `multiple primary keys for table "${draft.name}" are not allowed`);
    const parts = isPrimary
      ? []
      : distinctNames([
          ...index.keys.map(({ column, text }) => column ?? nameOf(text)),
          ...(index.included ?? []),
        ]);
    const name = draft.freeName(
      parts,
      { primary: 'pkey', unique: 'key', exclusion: 'excl', none: 'idx' }[
        index.constraint ?? 'none'
      ],
    );
    draft.indexes.push({
      ...index,
      name,
      tuning: index.tuning && { options: index.tuning.options },
    });
    const comment = hasComments
      ? sql!.indexComments?.find((each) => each.name === index.name)
      : undefined;
    if (comment !== undefined) draft.indexComments = [...draft.indexComments, { ...comment, name }];
  }
}
