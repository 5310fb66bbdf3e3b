import { Prng } from '@themisdb/base';
import { until, untilSuccess } from '@themisdb/testing/until';
import { Bank } from './clients/bank.ts';
import { HttpClient, type Response } from './clients/http-client.ts';
import { useLists } from './clients/lists.ts';
import { probe, watch, type ProbeLog } from './clients/probe.ts';
import { useRegisters } from './clients/registers.ts';
import {
  placeOf,
  sleep,
  strong,
  type RoundCollections,
  type WorkerOptions,
} from './clients/worker.ts';
import type { ClusterUnderTest } from './cluster/cluster-under-test.ts';
import type { DamageLedger } from './damage/ledger.ts';
import type { Violation } from './clients/violation.ts';
import type { FaultKind, FaultContext } from './faults/kind.ts';
import {
  now,
  type History,
  type ListTransaction,
  type RegisterOperation,
} from './clients/history.ts';

export interface RoundOptions {
  readonly cluster: ClusterUnderTest;
  readonly folder: string;
  readonly kind: FaultKind;
  readonly shards: number;
  readonly round: number;
  readonly seed: number;
  readonly clients: number;
  readonly damage: DamageLedger;
  readonly registers: History<RegisterOperation>;
  readonly lists: History<ListTransaction>;
}

export interface RoundResult {
  readonly place: RoundCollections;
  readonly acks: ReadonlySet<string>;
  readonly refused: ReadonlySet<string>;
  /**
   * For each client, the time from the fault to the completion of its first write that began afterwards.
   */
  readonly failoverMs: readonly number[];
  readonly strongReads: number;
  /** The bank workload, which runs only if there are several shards. */
  readonly bank: Bank | undefined;
  readonly notes: readonly string[];
  readonly violations: readonly Violation[];
}

const settleMs = 1000;
const attemptTimeoutMs = 1000;
/**
 * The timeout of bank clients. It outlasts a fault, so that the clients learn the outcome of the commits
 * that the fault delays.
 */
const bankTimeoutMs = 15_000;

/** Runs one round: starts the load, injects the fault, heals it, and verifies the data. */
export async function runRound(options: RoundOptions): Promise<RoundResult> {
  const { cluster, kind } = options;
  const place = placeOf(options.round);
  for (const name of [place.acks, place.registers, place.lists, place.bank]) {
    await createCollection(cluster, name);
  }
  const notes: string[] = [];
  const bank = options.shards > 1 ? new Bank() : undefined;
  const scene: FaultContext = {
    cluster,
    folder: options.folder,
    prng: new Prng(options.seed * 1000 + options.round),
    leader: (await cluster.leader(1 + ((options.round - 1) % options.shards))) ?? 0,
    victims: new Set(),
    damage: options.damage,
    note: (text) => void notes.push(text),
  };
  const load = startLoad(options, place, bank);
  let struck: number;
  let logs: ProbeLog[];
  try {
    await sleep(settleMs);
    if (bank !== undefined) await untilBusy(bank);
    struck = now();
    await kind.strike(scene);
    await sleep(kind.holdMs);
    await kind.heal(scene);
    await cluster.untilHealthy();
    options.damage.look();
    await sleep(settleMs);
  } finally {
    logs = await load.stop();
  }
  if (bank !== undefined) await closeBooks(cluster, place, bank);
  const acks = new Set(logs.flatMap((log) => log.acks.map(({ key }) => key)));
  const refused = new Set(logs.flatMap((log) => log.refused));
  const result: RoundResult = {
    place,
    acks,
    refused,
    failoverMs: logs.flatMap((log) => failoverOf(log, struck)),
    strongReads: logs.reduce((sum, log) => sum + log.strongReads, 0),
    bank,
    notes,
    violations: [...logs, bank].flatMap((log) => log?.violations ?? []),
  };
  const found = await verify(cluster, result);
  return { ...result, violations: [...result.violations, ...found] };
}

/** Waits for successful transfers, so that the fault hits live transactions even on a slow machine. */
async function untilBusy(bank: Bank): Promise<void> {
  await until(
    () => ({ transfers: bank.receipts.done.length, audits: bank.audits }),
    ({ transfers, audits }) => transfers >= 10 && audits > 0,
    { pauseMs: 20, timeoutMs: 120_000 },
  );
}

/** Writes every account to detect leaked locks, then audits on every node. */
async function closeBooks(
  { urls }: ClusterUnderTest,
  place: RoundCollections,
  bank: Bank,
): Promise<void> {
  const http = new HttpClient({ endpoints: urls, first: 0, timeoutMs: 60_000 });
  const ask = (json: object): Promise<Response> =>
    retryUntilSuccess(http, () => http.send('POST', '/query/aql', { headers: strong, json }), {});
  try {
    await ask({
      query: `FOR d IN ${place.bank} UPDATE d WITH { isClosed: true } IN ${place.bank}`,
    });
    for (const node of urls.keys()) {
      http.goTo(node);
      await bank.auditOnce(place.bank, ask);
    }
  } finally {
    http.close();
  }
}

function failoverOf(log: ProbeLog, struck: number): number[] {
  const first = log.acks.find(({ attempted }) => attempted >= struck);
  return first === undefined ? [] : [first.returned - struck];
}

interface Load {
  /** Stops the load and waits for the last responses. */
  stop(): Promise<ProbeLog[]>;
}

function startLoad(options: RoundOptions, place: RoundCollections, bank: Bank | undefined): Load {
  const { cluster, clients } = options;
  let isOver = false;
  const prng = new Prng(options.seed * 1_000_000 + options.round);
  const worker = (
    name: string,
    n: number,
    pauseMs: number,
    timeoutMs = attemptTimeoutMs,
  ): WorkerOptions => ({
    name,
    place,
    http: new HttpClient({ endpoints: cluster.urls, first: n, timeoutMs }),
    prng: prng.fork(),
    pauseMs,
    isOver: () => isOver,
  });
  const makeLog = (name: string): ProbeLog => ({
    name,
    acks: [],
    refused: [],
    violations: [],
    strongReads: 0,
  });
  const logs = Array.from({ length: clients }, (_, n) => makeLog(`p${n}`));
  const watchers = Array.from({ length: 2 }, (_, n) => makeLog(`w${n}`));
  const work = [
    ...logs.map((log, n) =>
      probe({ ...worker(log.name, n, 4), padBytes: options.kind.padBytes ?? 200 }, log),
    ),
    ...watchers.map((log, n) => watch(worker(log.name, n, 10), logs, log)),
    ...Array.from({ length: 6 }, (_, n) => {
      const isPersistent = n % 2 === 1;
      return useRegisters({ ...worker(`r${n}`, n, 15), isPersistent }, options.registers);
    }),
    ...Array.from({ length: 4 }, (_, n) => useLists(worker(`t${n}`, n, 20), options.lists)),
  ];
  if (bank !== undefined) {
    for (let n = 0; n < 6; n++) work.push(bank.transfer(worker(`b${n}`, n, 5, bankTimeoutMs)));
    for (let n = 0; n < 2; n++) work.push(bank.audit(worker(`a${n}`, n, 30, bankTimeoutMs)));
  }
  return {
    stop: async () => {
      isOver = true;
      await Promise.all(work);
      return [...logs, ...watchers];
    },
  };
}

/** Checks with strong reads on every node that all acknowledged writes exist and no rejected ones do. */
export async function verify(
  cluster: ClusterUnderTest,
  { place, acks, refused }: Pick<RoundResult, 'place' | 'acks' | 'refused'>,
): Promise<Violation[]> {
  const violations: Violation[] = [];
  const { round } = place;
  for (const url of cluster.urls) {
    const found = await keysAt(url, place.acks, strong);
    const lost = [...acks].filter((key) => !found.has(key));
    const unwanted = [...refused].filter((key) => found.has(key));
    const some = (keys: readonly string[]): string => keys.slice(0, 5).join(' ');
    if (lost.length > 0) {
      const text = `${lost.length} acknowledged writes of round ${round} lost, read at ${url}: ${some(lost)}`;
      violations.push({ type: 'lost-write', count: lost.length, text });
    }
    if (unwanted.length > 0) {
      const text = `${unwanted.length} writes of round ${round} happened that were refused: ${some(unwanted)}`;
      violations.push({ type: 'other', count: unwanted.length, text });
    }
  }
  return violations;
}

async function keysAt(
  url: string,
  collection: string,
  headers: Readonly<Record<string, string>>,
  retryLimitMs = 60_000,
): Promise<Set<string>> {
  const http = new HttpClient({ endpoints: [url], first: 0, timeoutMs: 60_000 });
  try {
    const json = {
      query: `FOR d IN ${collection} FILTER d.value == d._key RETURN d._key`,
      options: { batchSize: 100_000 },
    };
    const { body } = await retryUntilSuccess(
      http,
      () => http.send('POST', '/query/aql', { headers, json }),
      {
        retryLimitMs,
      },
    );
    const { results, has_more: hasMore } = body as { results: string[]; has_more: boolean };
    if (hasMore) throw new Error('one page was not enough');
    return new Set(results);
  } finally {
    http.close();
  }
}

async function createCollection(cluster: ClusterUnderTest, name: string): Promise<void> {
  const http = new HttpClient({ endpoints: cluster.urls, first: 0, timeoutMs: 10_000 });
  await retryUntilSuccess(http, () => http.send('POST', '/collections', { json: { name } }), {
    alsoGood: [409],
  });
  http.close();
}

/** Retries on each node in turn until the request succeeds. */
function retryUntilSuccess(
  http: HttpClient,
  send: () => Promise<Response>,
  {
    alsoGood = [],
    retryLimitMs = 60_000,
  }: { readonly alsoGood?: readonly number[]; readonly retryLimitMs?: number },
): Promise<Response & { type: 'response' }> {
  const attempt = async (): Promise<Response & { type: 'response' }> => {
    const response = await send();
    if (response.type === 'response') {
      if (response.status < 300 || alsoGood.includes(response.status)) return response;
    }
    http.next();
    throw new Error(`no success: ${JSON.stringify(response)}`);
  };
  return untilSuccess(attempt, { pauseMs: 50, timeoutMs: retryLimitMs });
}
