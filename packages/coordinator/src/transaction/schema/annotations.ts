// Changes of a definition that concern neither its rows nor the way in which they are written. Writers can continue beside them.
import { isDeepEqual, type CollectionInfo } from '@themisdb/catalog';

/**
 * Whether two definitions differ in their grants, their comments, the name of a sequence or the validity of constraints,
 * and in nothing else.
 */
export function isAnnotation(before: CollectionInfo, after: CollectionInfo): boolean {
  const isSequence = before.sql?.kind === 'sequence';
  const annotationsOf = (info: CollectionInfo): unknown[] => [
    info.access,
    info.sql?.comment,
    isSequence && info.name,
    countNotValid(info),
  ];
  const asValid = (constraint: object): object => ({ ...constraint, isNotValid: undefined });
  const restOf = (info: CollectionInfo): object => ({
    ...info,
    access: undefined,
    partOids: undefined,
    schemaVersion: undefined,
    publicVersion: undefined,
    foreignKeys: info.foreignKeys?.map(asValid),
    ...(isSequence && { name: undefined }),
    sql: {
      ...info.sql,
      comment: undefined,
      checks: info.sql?.checks?.map(asValid),
      ...(isSequence && { name: undefined, schema: undefined }),
    },
  });
  return (
    !isDeepEqual(annotationsOf(before), annotationsOf(after)) &&
    isDeepEqual(restOf(before), restOf(after))
  );
}

function countNotValid({ foreignKeys = [], sql }: CollectionInfo): number {
  return [...foreignKeys, ...(sql?.checks ?? [])].filter(({ isNotValid }) => isNotValid).length;
}

export function validates(before: CollectionInfo, after: CollectionInfo): boolean {
  return countNotValid(after) < countNotValid(before);
}

export function revokes(before: CollectionInfo, after: CollectionInfo): boolean {
  const count = ({ access }: CollectionInfo): number =>
    (access?.grants ?? []).reduce((sum, { privileges }) => sum + privileges.length, 0);
  return count(after) < count(before);
}
