import { canBeOff, type SettingName } from '../run/settings.ts';
import { bug, type PlantedBug } from './planted-bug.ts';

const participant = 'storage/src/participant/participant.ts';
const proposals = 'storage/src/participant/proposals.ts';
const book = 'storage/src/participant/prepared-book.ts';
const rules = 'storage/src/participant/rules.ts';
const ledShard = 'cluster/src/shards/led-shard.ts';
const transfer = 'storage/src/transfer/transfer.ts';

/** Transactions that touch several shards most of the time. Other faults are off: they would leave few commits. */
const spanning: Partial<Record<SettingName, number>> = {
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
const oldLeaders = { ...spanning, pause: 60, seconds: 20 };
const newLeaders = { ...spanning, transfer: 40, kill: 10 };
const skews = { ...spanning, bank: 0, clients: 12 };
const moves = { ...spanning, moveRange: 60 };

const spans = (
  fixed: Partial<Record<SettingName, number>>,
  name: string,
  ...edits: Parameters<typeof bug>[1][]
): PlantedBug => ({ ...bug(`shards: ${name}`, ...edits), fixed });

/** Wrong changes to how transactions go over several shards, one for each rule that they rest on. */
export const shardBugs: readonly PlantedBug[] = [
  spans(spanning, 'a shard is read at a moment that its log has passed', [
    rules,
    'return applied > moment || prepared.some(({ stamp }) => stamp > moment);',
    'return false;',
  ]),
  spans(oldLeaders, 'a deposed leader shows what it has as the newest state', [
    ledShard,
    'await this.#confirm(term);\n      return state;',
    'return state;',
  ]),
  spans({ ...newLeaders, clockJump: 30 }, 'reads go beyond what the log allows', [
    participant,
    'await this.#horizon.reach(moment);',
    '',
  ]),
  spans(spanning, 'the clock ignores the moments that were read', [
    participant,
    'clock.observe(moment);',
    '',
  ]),
  spans(
    { ...spanning, engineMs: 40, commitFaultPercent: 0, clients: 16 },
    'a read does not wait for commits that are stamped below its moment',
    [participant, 'await pipeline.visibleUpTo(moment);', ''],
  ),
  spans(spanning, 'a read does not wait for what is prepared below its moment', [
    participant,
    'await this.#settled(moment);',
    '',
  ]),
  spans(spanning, 'readers hear of the end of a transaction before it is visible', [
    proposals,
    'entry.isLocking = false;\n    return {',
    'entry.isLocking = false;\n    entry.settle();\n    return {',
  ]),
  spans(skews, 'what a prepared transaction has read is not locked', [
    book,
    'new Set<KeyText>([...part.guards, ...(part.reads?.keys ?? [])])',
    'new Set<KeyText>(part.guards)',
  ]),
  spans(skews, 'who has read what is being written may commit', [
    rules,
    ' || wanted.touches(held.written)',
    '',
  ]),
  spans(newLeaders, 'a new leader does not know what is prepared', [
    'storage/src/log/foreign-effects.ts',
    "else if (kind === 'prepared') prepared.add(decodePrepared(id, operation.value));",
    "else if (kind === 'prepared') return;",
  ]),
  spans(spanning, 'a decision may be stamped below the parts that are prepared', [
    participant,
    'for (const stamp of after) this.#context.clock.observe(stamp);',
    '',
  ]),
  spans(spanning, 'the shard that decides does not validate its own part', [
    proposals,
    'const effects = validated(this.#parts, this.#part);\n    const command',
    'const effects = effectsOf(this.#parts.context, this.#part);\n    const command',
  ]),
  spans(spanning, 'each shard gives its part a version of its own', [
    proposals,
    'const at = { timestamp, version: this.#version };',
    'const at = { timestamp, version: timestamp };',
  ]),
  spans(spanning, 'the clock ignores the versions of decisions', [
    participant,
    'this.#context.clock.observe(version);\n    return this.#end(id, version);',
    'return this.#end(id, version);',
  ]),
  spans(oldLeaders, 'a deposed leader says that a part has ended', [
    ledShard,
    'if (!wasThere) await this.#confirm(term);',
    '',
  ]),
  spans(oldLeaders, 'a deposed leader says what became of a transaction', [
    ledShard,
    'return this.#proven(() => this.#shard.outcome(id));',
    'return this.#shard.outcome(id);',
  ]),
  spans(spanning, 'a decision on its way counts as none', [
    rules,
    "{ type: isExpected ? 'open' : 'aborted' }",
    "{ type: 'aborted' }",
  ]),
  spans(spanning, 'a leader decides what an earlier term of its own has begun', [
    participant,
    'this.#expected.clear();',
    '',
  ]),
  spans(newLeaders, 'a decision of unknown outcome counts as refused', [
    rules,
    "return hasCode(error, 'WRITE_CONFLICT',",
    "return hasCode(error, 'UNKNOWN_OUTCOME', 'WRITE_CONFLICT',",
  ]),
  spans(moves, 'a range is given away by who has given it away already', [
    proposals,
    'mustOwnStill(transfer, context.pipeline.catalog.owned);',
    ';',
  ]),
  spans(moves, 'who used a range before it moved may still commit', [
    transfer,
    'ranges: writtenBy(keys, pipeline.catalog, transfer),',
    'ranges: [],',
  ]),
  spans({ ...moves, keyed: 3, kill: 10 }, 'answers stay behind when their range moves', [
    transfer,
    'tokensBehind(keys.answer(new Uint8Array(0)), range),',
    '',
  ]),
];
