import { assert, Prng } from '@themisdb/base';

/**
 * The settings that determine a run: a seed and numbers. Those in `canBeOff` can be set to 0 to disable
 * a fault or a workload, which shrinking does one by one.
 */
export type Settings = Readonly<Record<SettingName, number>>;

const described = {
  seed: 'the seed for all random choices',
  nodes: 'initial voters',
  shards: 'number of shards',
  servers:
    '1 to run complete servers with their manager and SDK clients, instead of watched replicas',
  processes: 'session processes of one complete server, which then takes the place of the cluster',
  seconds: 'virtual seconds during which faults are injected',
  clients: 'client sessions, each with one operation at a time',
  thinkMs: 'mean pause between two operations of a session',

  delayMs: 'mean message latency',
  lossPercent: 'messages that are lost',
  duplicatePercent: 'messages that are duplicated',
  reorderPercent: 'messages that are delayed past later ones',
  streamBreakPercent: 'snapshot chunks at which the connection breaks',
  driftPercent: 'clock drift of the nodes',

  crash: 'power failures per minute',
  kill: 'process kills per minute',
  pause: 'process pauses per minute',
  cutNode: 'node isolations per minute',
  cutHalf: 'two-way network partitions per minute',
  cutOneWay: 'one-way link failures per minute',
  clog: 'links delayed by seconds, per minute',
  clockJump: 'wall clock jumps per minute',
  clockLeap: 'leaps of all wall clocks by a quarter of an hour, per minute',
  slowDisk: 'slow disks per minute',
  fullDisk: 'full disks per minute',
  failSync: 'failed syncs per minute',
  flipBit: 'bit flips in a WAL per minute',
  damageRun: 'damaged or removed sorted runs per minute, on complete servers',
  wipe: 'lost disks per minute',
  wipeHolder: 'lost disks of a replica that holds entries which others lack, per minute',
  crashInstallPercent: 'snapshot file operations at which the power fails',
  fullFetchPercent: 'snapshot fetches that find the disk full',
  fullEngine: '1 if a full disk also affects the storage engine',
  fullStatePercent: 'writes of term, vote or peers that find the disk full',
  cutCommitPercent: 'commits that the client stops waiting for',
  churn: 'membership changes per minute',
  transfer: 'leadership transfers per minute',
  killVoter: 'kills of a voter that just responded to a leader, which is then isolated, per minute',
  depose: 'leaders that are isolated, replaced and then re-elected, per minute',
  stall: 'engine stalls of a leader while another is elected, per minute',
  moveRange: 'token range moves per minute',
  erase: 'erasures of a person per minute, on complete servers',
  commitFaultPercent: 'two-phase commit steps at which the leader changes or the response is lost',

  checkpointKb: 'log volume between checkpoints',
  logCacheKb: 'entries cached for lagging peers',
  segmentKb: 'size of a WAL segment',
  leaseMs: 'length of a leader lease',
  engineMs: 'maximum duration of an engine write',
  partBytes: 'command size above which it is split into several entries; 0 for the default',
  snapshotKbPerSecond: 'snapshot transfer rate',

  registers: 'sessions on registers, by weight',
  lists: 'sessions with transactions over lists, by weight',
  bank: 'sessions that move money, by weight',
  keyed: 'sessions that retry writes with an idempotency key, by weight',
  packs: 'sessions that write several documents at once, by weight',
  texts: 'sessions that write and search texts, by weight',
  vectors: 'sessions that write and search vectors, by weight',
  edges: 'sessions that write and follow edges, by weight',
  places: 'sessions that write and search places, by weight',
  series: 'sessions that write and read points of time series, by weight',
  flood: 'writes during a snapshot transfer, as a multiple of the log cache',
  abandoned: 'abandoned strong reads per second and node',
  feed: 'readers of the change feed',
  schema: 'index changes per minute',
  lockingPercent:
    'share of the serializable list transactions that use READ COMMITTED with row locks instead',
  migrations: 'sessions that change the schema within transactions, by weight',

  sqlLists: 'SQL sessions that use lists at one of the three isolation levels',
  sqlLocks: 'SQL sessions that protect lists with row locks or table locks',
  sqlAdvisoryLocks: 'SQL sessions that protect lists with advisory locks',
  sqlSequences: 'SQL sessions that use, alter and restart sequences',
  sqlLoads: 'SQL sessions that COPY into a table to which a foreign key refers',
  sqlListeners: 'SQL sessions that listen, and notify from a table with row-level security',
  sqlQueues: 'SQL sessions that run a job queue of functions and triggers',
  sqlPayrolls:
    'SQL sessions whose functions and triggers stage their writes, beside writers of single rows',
  sqlBookings: 'SQL sessions that book periods under an exclusion constraint',
  sqlMigrations: 'SQL sessions that change the tables of the other SQL sessions',
  sqlPlacements:
    'SQL sessions that divide those tables, make them whole or give them shard keys, if they begin whole',
  wholeTables: '1 if the tables of the SQL sessions begin whole',
  slowSlicePercent: 'time slices of queries that run out, on complete servers',
} as const;

export type SettingName = keyof typeof described;

export const settingNames: readonly SettingName[] = Object.keys(described) as SettingName[];

export const canBeOff: readonly SettingName[] = [
  ...settingNames.slice(settingNames.indexOf('lossPercent'), settingNames.indexOf('checkpointKb')),
  'leaseMs',
  'engineMs',
  'partBytes',
  'flood',
  'abandoned',
  'packs',
  'texts',
  'vectors',
  'edges',
  'places',
  'series',
  'lists',
  'bank',
  'keyed',
  'feed',
  'schema',
  'lockingPercent',
  'migrations',
  'registers',
  'slowSlicePercent',
  'wholeTables',
  ...settingNames.filter((name) => name.startsWith('sql')),
];

/** Draws the settings of a seed: which faults are enabled, and how strong they are (swarm testing). */
export function drawSettings(
  seed: number,
  fixed: Partial<Record<SettingName, number>> = {},
): Settings {
  const prng = new Prng(seed);
  const sometimes = (chance: number, min: number, max: number): number =>
    prng.chance(chance) ? between(min, max) : 0;
  const between = (min: number, max: number): number =>
    Number((min * (max / min) ** prng.float()).toPrecision(2));
  const drawn: Settings = {
    seed,
    nodes: prng.pick([3, 3, 3, 3, 5]),
    seconds: 20,
    clients: prng.between(3, 8),
    thinkMs: between(20, 150),
    delayMs: between(0.5, 20),
    lossPercent: sometimes(0.5, 0.2, 20),
    duplicatePercent: sometimes(0.5, 0.5, 20),
    reorderPercent: sometimes(0.5, 1, 30),
    streamBreakPercent: sometimes(0.5, 5, 40),
    driftPercent: sometimes(0.4, 0.5, 8),
    crash: sometimes(0.5, 3, 20),
    kill: sometimes(0.4, 3, 20),
    pause: sometimes(0.4, 3, 15),
    cutNode: sometimes(0.5, 3, 15),
    cutHalf: sometimes(0.3, 3, 10),
    cutOneWay: sometimes(0.4, 3, 15),
    clog: sometimes(0.3, 3, 10),
    clockJump: sometimes(0.4, 3, 20),
    slowDisk: sometimes(0.3, 3, 10),
    fullDisk: sometimes(0.3, 3, 8),
    failSync: sometimes(0.3, 3, 8),
    flipBit: sometimes(0.25, 3, 8),
    wipe: sometimes(0.25, 3, 8),
    crashInstallPercent: sometimes(0.3, 1, 10),
    fullFetchPercent: sometimes(0.3, 5, 50),
    churn: sometimes(0.3, 3, 10),
    transfer: sometimes(0.4, 3, 20),
    checkpointKb: between(4, 200),
    logCacheKb: between(1, 200),
    segmentKb: prng.pick([16, 32, 64, 256]),
    leaseMs: prng.chance(0.4) ? prng.between(300, 800) : 0,
    registers: sometimes(0.9, 1, 3),
    lists: sometimes(0.6, 1, 3),
    bank: sometimes(0.5, 1, 3),
    keyed: sometimes(0.4, 1, 2),
    feed: sometimes(0.6, 1, 1),
    schema: sometimes(0.3, 4, 15),
    // New settings go last, so that they do not change the values drawn for the others.
    depose: sometimes(0.3, 3, 10),
    wipeHolder: sometimes(0.2, 2, 6),
    killVoter: sometimes(0.3, 2, 10),
    engineMs: prng.chance(0.25) ? between(5, 300) : sometimes(0.7, 0.05, 2),
    partBytes: Math.round(sometimes(0.3, 200, 2000)),
    packs: sometimes(0.4, 1, 2),
    fullStatePercent: sometimes(0.25, 1, 30),
    cutCommitPercent: sometimes(0.3, 1, 20),
    snapshotKbPerSecond: prng.chance(0.3) ? between(50, 300) : 1000,
    flood: prng.chance(0.25) ? 1.5 : 0,
    abandoned: sometimes(0.25, 2, 15),
    stall: sometimes(0.2, 2, 8),
    fullEngine: prng.chance(0.3) ? 1 : 0,
    texts: sometimes(0.3, 1, 2),
    shards: prng.chance(0.6) ? prng.between(2, 4) : 1,
    moveRange: sometimes(0.5, 5, 40),
    commitFaultPercent: sometimes(0.5, 1, 15),
    // Only the keyed workload expects that hours pass.
    clockLeap: 0,
    // These workloads are not mixed with others. They get dedicated runs, in which all sessions use them.
    vectors: 0,
    edges: 0,
    places: 0,
    series: 0,
    servers: prng.chance(0.25) ? 1 : 0,
    lockingPercent: sometimes(0.5, 20, 100),
    migrations: sometimes(0.15, 1, 1),
    sqlLists: Math.round(sometimes(0.25, 2, 3)),
    sqlLocks: Math.round(sometimes(0.25, 2, 3)),
    sqlAdvisoryLocks: Math.round(sometimes(0.25, 2, 3)),
    sqlSequences: Math.round(sometimes(0.25, 2, 3)),
    sqlLoads: Math.round(sometimes(0.25, 2, 3)),
    sqlMigrations: Math.round(sometimes(0.5, 1, 1)),
    slowSlicePercent: Math.round(sometimes(0.5, 5, 30)),
    sqlListeners: Math.round(sometimes(0.25, 2, 3)),
    sqlQueues: Math.round(sometimes(0.25, 2, 3)),
    damageRun: sometimes(0.3, 5, 30),
    sqlPayrolls: Math.round(sometimes(0.25, 2, 3)),
    sqlBookings: Math.round(sometimes(0.25, 2, 3)),
    processes: 0,
    wholeTables: prng.chance(0.6) ? 1 : 0,
    sqlPlacements: prng.chance(0.6) ? 1 : 0,
    erase: sometimes(0.1, 6, 20),
  };
  const settings = { ...drawn, ...fixed };
  return hasWork(settings) ? settings : { ...settings, registers: 1 };
}

/** Whether any workload has a weight. */
export function hasWork(settings: Settings): boolean {
  const { registers, lists, bank, keyed, packs, texts, vectors, edges, places, series } = settings;
  const others = packs + texts + vectors + edges + places + series + settings.migrations;
  return registers + lists + bank + keyed + others > 0;
}

/**
 * Parses a scenario: one `name value` per line. Settings that are not named are drawn from the seed.
 */
export function parseScenario(text: string): Settings {
  const fixed: Partial<Record<SettingName, number>> = {};
  for (const line of text.split('\n')) {
    const content = line.replace(/#.*/, '').trim();
    if (content === '') continue;
    const [name, value, ...rest] = content.split(/\s+/);
    const number = Number(value);
    assert(
      settingNames.includes(name as SettingName) && Number.isFinite(number) && rest.length === 0,
      () => `a scenario has lines of a setting and a number, not ${JSON.stringify(line)}`,
    );
    fixed[name as SettingName] = number;
  }
  assert(fixed.seed !== undefined, 'a scenario needs a seed');
  return drawSettings(fixed.seed, { servers: 0, ...fixed });
}

export function formatScenario(settings: Settings, comment: string): string {
  const lines = comment.split('\n').map((line) => `# ${line}`.trimEnd());
  return [...lines, ...settingNames.map((name) => `${name} ${settings[name]}`), ''].join('\n');
}
