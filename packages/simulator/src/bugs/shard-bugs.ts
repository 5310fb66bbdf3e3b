import { canBeOff, type SettingName } from '../config/settings.ts';
import { bug, type PlantedBug } from './planted-bug.ts';

const participant = 'storage/src/participant/participant.ts';
const proposals = 'storage/src/participant/proposals.ts';
const prepared = 'storage/src/participant/prepared-transactions.ts';
const rules = 'storage/src/participant/rules.ts';
const ledShard = 'cluster/src/shards/led-shard.ts';
const transfer = 'storage/src/participant/transfer.ts';

/**
 * Settings for mostly distributed transactions. Other faults are disabled, because they would leave few
 * commits.
 */
const distributed: Partial<Record<SettingName, number>> = {
  ...Object.fromEntries(canBeOff.map((name) => [name, 0])),
  commitFaultPercent: 10,
  delayMs: 2,
  engineMs: 2,
  seconds: 10,
  shards: 3,
  nodes: 3,
  clients: 8,
  thinkMs: 20,
  lists: 3,
  bank: 1,
};
const oldLeaders = { ...distributed, pause: 60, seconds: 20 };
const newLeaders = { ...distributed, transfer: 40, kill: 10 };
const skews = { ...distributed, bank: 0, clients: 12 };
const moves = { ...distributed, moveRange: 60 };

const shardBug = (
  fixed: Partial<Record<SettingName, number>>,
  name: string,
  ...edits: Parameters<typeof bug>[1][]
): PlantedBug => ({ ...bug(`shards: ${name}`, ...edits), fixed });

/** Bugs in distributed transactions, one for each rule of the protocol. */
export const shardBugs: readonly PlantedBug[] = [
  shardBug(distributed, 'a shard is read at a timestamp that its log has passed', [
    rules,
    'applied > readTimestamp ||',
    'false && applied > readTimestamp &&',
  ]),
  shardBug(oldLeaders, 'a deposed leader serves its stale state as the latest', [
    ledShard,
    'await this.#confirm(term);\n      return state;',
    'return state;',
  ]),
  shardBug({ ...newLeaders, clockJump: 30 }, 'reads exceed the read timestamp limit', [
    participant,
    'await this.#readLimit.reach(readTimestamp);',
    '',
  ]),
  shardBug(distributed, 'the clock ignores read timestamps', [
    participant,
    'clock.observe(readTimestamp);',
    '',
  ]),
  shardBug(
    { ...distributed, engineMs: 40, commitFaultPercent: 0, clients: 16 },
    'a read does not wait for commits below its read timestamp',
    [participant, 'await pipeline.visibleUpTo(readTimestamp);', ''],
  ),
  shardBug(distributed, 'a read does not wait for transactions prepared below its read timestamp', [
    participant,
    'await this.#settled(readTimestamp);',
    '',
  ]),
  shardBug(distributed, 'readers are woken before a finished transaction is visible', [
    proposals,
    'entry.isLocking = false;\n    return {',
    'entry.isLocking = false;\n    entry.settle();\n    return {',
  ]),
  shardBug(skews, 'the read set of a prepared transaction is not locked', [
    prepared,
    'new Set<KeyText>([...writeSet.guards, ...(writeSet.reads?.keys ?? [])])',
    'new Set<KeyText>(writeSet.guards)',
  ]),
  shardBug(skews, 'a transaction that read a key with a prepared write may commit', [
    rules,
    ' || wanted.touches(held.written)',
    '',
  ]),
  shardBug(newLeaders, 'a new leader does not know the prepared transactions', [
    'storage/src/log/replicated-effects.ts',
    "else if (kind === 'prepared') prepared.add(decodePrepared(id, operation.value));",
    "else if (kind === 'prepared') return;",
  ]),
  shardBug(distributed, 'a commit timestamp may be below the prepare timestamps', [
    participant,
    'for (const prepareTimestamp of after) this.#context.clock.observe(prepareTimestamp);',
    '',
  ]),
  shardBug(distributed, 'the primary shard does not validate its own write set', [
    proposals,
    'const effects = validated(this.#context, this.#writeSet);\n    const command',
    'const effects = effectsOf(this.#context, this.#writeSet);\n    const command',
  ]),
  shardBug(distributed, 'each shard commits at a different version', [
    proposals,
    'const at = { timestamp, version: this.#version };',
    'const at = { timestamp, version: timestamp };',
  ]),
  shardBug(distributed, 'the clock ignores the versions of decisions', [
    participant,
    'this.#context.clock.observe(version);\n    return this.#end(id, version);',
    'return this.#end(id, version);',
  ]),
  shardBug(oldLeaders, 'a deposed leader confirms that a prepared transaction has finished', [
    ledShard,
    'if (!wasThere) await this.#confirm(term);',
    '',
  ]),
  shardBug(oldLeaders, 'a deposed leader reports the outcome of a transaction', [
    ledShard,
    'return this.#withLeadershipCheck(() => this.#shard.outcome(id));',
    'return this.#shard.outcome(id);',
  ]),
  shardBug(distributed, 'an in-flight decision counts as an abort', [
    rules,
    "{ type: isPending ? 'open' : 'aborted' }",
    "{ type: 'aborted' }",
  ]),
  shardBug(distributed, 'a leader decides a transaction from one of its earlier terms', [
    participant,
    'this.#pending.clear();',
    '',
  ]),
  shardBug(newLeaders, 'a decision of unknown outcome counts as refused', [
    rules,
    "return hasCode(error, 'WRITE_CONFLICT',",
    "return hasCode(error, 'UNKNOWN_OUTCOME', 'WRITE_CONFLICT',",
  ]),
  shardBug(moves, 'a shard transfers a range that it no longer owns', [
    proposals,
    'mustOwnStill(transfer, context.pipeline.catalog.owned);',
    ';',
  ]),
  shardBug(moves, 'a transaction that used a range before it moved may still commit', [
    transfer,
    'ranges: writtenBy(keys, pipeline.catalog, transfer),',
    'ranges: [],',
  ]),
  shardBug(
    { ...moves, keyed: 3, kill: 10 },
    'idempotency records stay behind when their range moves',
    [transfer, 'tokensBehind(keys.idempotencyRecord(new Uint8Array(0)), range),', ''],
  ),
];
