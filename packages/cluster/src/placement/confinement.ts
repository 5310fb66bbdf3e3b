import type { CollectionInfo, IndexInfo } from '@themisdb/catalog';
import type { Policy, PolicySubject } from '../state/cluster-state.ts';
import { subjectText } from './policy-moves.ts';

/** Whether a collection can hold data of a namespace or a shard key value. */
function covers({ type, name }: PolicySubject, { shardKey, colocatedIn }: CollectionInfo): boolean {
  return type === 'shard_key' ? shardKey !== undefined : colocatedIn === name;
}

/** Explains why a collection stores values outside the regions of a policy: some index entries are placed by their own hash. */
export function whyUnconfined(
  { subject, rule }: Policy,
  collection: CollectionInfo,
): string | undefined {
  const { namespace, name, shardKey } = collection;

  if (!covers(subject, collection) || rule === undefined || rule.only.length === 0)
    return undefined;
  const index = scatteredIndexOf(collection);
  if (index === undefined) return undefined;
  const advice = index.global
    ? 'use an index that is not global'
    : `add "${shardKey}" to its fields`;
  return `index "${index.name}" of ${namespace}/${name} stores its values on any shard, but ${subjectText(subject)} must stay in ${rule.only.join(', ')}; ${advice}`;
}

/** Returns an index whose entries are not stored with their tenant. */
export function scatteredIndexOf({
  shardKey,
  colocatedIn,
  indexes,
}: CollectionInfo): IndexInfo | undefined {
  if ((shardKey ?? colocatedIn) === undefined) return undefined;
  return indexes.find(
    ({ global, unique, routingField }) =>
      global === true || (unique && (routingField ?? colocatedIn) === undefined),
  );
}
