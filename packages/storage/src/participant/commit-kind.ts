import { systemNamespace } from '@themisdb/protocol';
import type { CatalogView } from '../catalog/catalog.ts';
import type { CommitKind } from '../contract/disk-admission.ts';
import { ownerOf } from '../format/keys.ts';
import type { Effects } from '../commit/validation.ts';
import type { ShardWriteSet } from './write-set.ts';

export function kindOfWriteSet(
  catalog: CatalogView,
  { records, entries, points }: ShardWriteSet,
): CommitKind {
  if (points.some(({ blocks }) => blocks.length > 0)) return 'adds';
  if (records.length === 0 && entries.some(({ value }) => value !== undefined)) return 'adds';
  return kindOfRecords(
    records.filter(({ key }) => catalog.byId(ownerOf(key))?.namespace !== systemNamespace),
  );
}

export function kindOfEffects({ writeBuffer, points }: Effects): CommitKind {
  for (const { blocks } of points?.parts() ?? []) if (blocks.length > 0) return 'adds';
  if (writeBuffer.records.isEmpty && !writeBuffer.entries.isEmpty) return 'adds';
  const records: Written[] = [];
  writeBuffer.records.forEach(({ parts }) => {
    if (parts.collection.namespace !== systemNamespace) records.push(parts);
  });
  return kindOfRecords(records);
}

interface Written {
  readonly body: Uint8Array | undefined;
}

function kindOfRecords(records: readonly Written[]): CommitKind {
  if (records.length === 0) return 'other';
  return records.some(({ body }) => body !== undefined) ? 'adds' : 'removes';
}
