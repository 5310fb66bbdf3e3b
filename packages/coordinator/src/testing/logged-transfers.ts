import { expect } from 'vitest';
import type { KvOperation } from '@themisdb/kv';
import { equalArcs, ShardMap, type TokenRange } from '@themisdb/sharding';
import { type Timestamp, keyBytes, keyText } from '@themisdb/storage';
import {
  decodeOwnership,
  KeySpace,
  metaName,
  virtualShard,
  operationsOf,
  space,
  spaceOf,
  textOnShard,
  timestampOfCommand,
  transactionOf,
  type KeyText,
  type Ownership,
} from '@themisdb/storage/format';
import { PartCollector } from '@themisdb/storage/log';
import type { ShardGroup } from '@themisdb/storage/testing';
import { placingToken } from './settled.ts';

/**
 * One shard's side of a range transfer, with the data stored under the range before and after the
 * command.
 */
interface Side extends Ownership {
  readonly shard: number;
  readonly transaction: ReturnType<typeof transactionOf>;
  readonly timestamp: Timestamp;
  readonly before: Content;
  readonly after: Content;
}

type Content = Map<KeyText, KeyText>;

/**
 * Replays the logs of all shards and checks every transfer in version order: both shards applied it, each
 * token has exactly one owner afterwards, and the copy is identical to the source. Returns the final map.
 */
export function checkTransfers(groups: readonly ShardGroup[]): ShardMap {
  const sides = groups.flatMap(sidesIn).sort((a, b) => (a.timestamp < b.timestamp ? -1 : 1));
  const takers = sides.filter(({ transaction }) => transaction.kind === 'decided');
  expect(sides.length, 'each transfer is in two logs').toBe(takers.length * 2);
  let map = equalArcs(groups.length);
  for (const taker of takers) {
    const giver = sides.find(
      (side) => side !== taker && side.transaction.id === taker.transaction.id,
    )!;
    expect(taker.after, 'the copy').toEqual(giver.before);
    expect(giver.after.size, 'keys that are left behind').toBe(0);
    const ranges = [
      ...map.ranges.filter(({ shard }) => shard !== giver.shard && shard !== taker.shard),
      ...[giver, taker].flatMap(({ shard, owned }) =>
        owned.map((range) => ({ ...range, shard, epoch: 1 })),
      ),
    ];
    // The `ShardMap` constructor rejects gaps and overlaps.
    map = new ShardMap(
      ranges.sort((a, b) => (a.start < b.start ? -1 : 1)),
      map.version + 1,
    );
  }
  return map;
}

/** Returns the number of records in the command that gave a shard its first ring tokens. */
export function recordsLoggedBySplit(group: ShardGroup): number {
  return [...sidesIn(group)[0]!.after.keys()].filter(
    (key) => spaceOf(keyBytes(key)) === space.record,
  ).length;
}

function sidesIn(group: ShardGroup): Side[] {
  const keys = new KeySpace(group.id);
  const ownedKey = keyText(keys.meta(metaName.ownedRanges));
  const parts = new PartCollector();
  const content: Content = new Map();
  const sides: Side[] = [];
  for (const { index, data } of group.committedAfter(0)) {
    const payload = parts.add(data);
    if (payload === undefined) continue;
    const operations = operationsOf(payload, index, keys).filter(
      (each) => each.type !== 'ingest' && each.type !== 'link',
    );
    const single = operations.filter((each) => each.type !== 'deleteRange');
    const owning = single.find(({ key }) => keyText(key) === ownedKey);
    if (owning?.type !== 'put') {
      apply(content, operations);
      continue;
    }
    const ownership = decodeOwnership(owning.value);
    const before = within(content, ownership.moved);
    apply(content, operations);
    sides.push({
      ...ownership,
      shard: group.id,
      transaction: transactionOf(single.find(({ key }) => spaceOf(key) === space.txn)!.key),
      timestamp: timestampOfCommand(payload),
      before,
      after: within(content, ownership.moved),
    });
  }
  return sides;
}

function apply(content: Content, operations: readonly KvOperation[]): void {
  for (const operation of operations) {
    if (operation.type === 'put') content.set(keyText(operation.key), keyText(operation.value));
    else if (operation.type === 'delete') content.delete(keyText(operation.key));
    else
      for (const key of content.keys())
        if (key >= keyText(operation.gte) && key < keyText(operation.lt)) content.delete(key);
  }
}

function within(content: Content, { start, end }: TokenRange): Content {
  const found: Content = new Map();
  for (const [key, value] of content) {
    const token = placingToken(keyBytes(key));
    if (token !== undefined && token >= start && token < end)
      found.set(textOnShard(key, virtualShard), value);
  }
  return found;
}
