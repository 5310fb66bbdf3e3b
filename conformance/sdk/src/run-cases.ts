import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type AddressInfo } from 'node:net';
import { join } from 'node:path';
import type { Value, ValueObject } from '@themisdb/base';
import { parseJson, stringifyJson } from '@themisdb/protocol';
import type { Case } from './cases.ts';
import { outputOf } from './command.ts';
import { FailingCluster } from './failing-cluster.ts';
import type { Language } from './languages.ts';
import { startLossyProxy } from './lossy-proxy.ts';
import { difference, show, stable } from './match.ts';
import { Script } from './script.ts';
import { ScriptedServer } from './scripted-server.ts';
import { foreignSigner, SecuredServer } from './secured-server.ts';

export interface CasesRun {
  readonly cases: readonly Case[];
  /** Address of a real server without data. */
  readonly url: string;
  /** The folder for the runner's input file. */
  readonly folder: string;
  /**
   * The results of the language that ran first, by case. All other languages must produce the same
   * results.
   */
  readonly reference: Map<string, { readonly language: string; readonly results: Value }>;
}

/** The servers that some cases need. */
interface Stage {
  readonly urls: readonly string[];
  readonly scripts?: ReadonlyMap<string, Script>;
  readonly secured?: SecuredServer;
  stop?(): Promise<void> | void;
}

/** Runs the cases in one language, grouped by server type. Returns a message for each failure. */
export async function runCases(language: Language, run: CasesRun): Promise<string[]> {
  const failures: string[] = [];
  for (const kind of new Set(run.cases.map(({ server }) => server))) {
    const cases = run.cases.filter(({ server }) => server === kind);
    const part = { ...run, cases, folder: mkdtempSync(join(run.folder, 'cases-')) };
    const stage = await startStage(kind, part);
    try {
      failures.push(...(await runOn(stage, language, part)));
    } finally {
      await stage.stop?.();
      rmSync(part.folder, { recursive: true, force: true });
    }
  }
  return failures;
}

async function startStage(kind: Case['server'], { cases, url, folder }: CasesRun): Promise<Stage> {
  switch (kind) {
    case undefined:
      return { urls: [url] };
    case 'unreachable':
      // The obsolete discard port, which should refuse connections.
      return { urls: ['http://127.0.0.1:9'] };
    case 'not http': {
      const server = createServer((socket) =>
        socket
          .on('error', () => undefined)
          .resume()
          .end('SSH-2.0-other\r\n\r\n'),
      );
      await once(server.listen(0, '127.0.0.1'), 'listening');
      const { port } = server.address() as AddressInfo;
      return { urls: [`http://127.0.0.1:${port}`], stop: () => void server.close() };
    }
    case 'lossy': {
      const proxy = await startLossyProxy(url);
      return { urls: [proxy.url], stop: proxy.stop };
    }
    case 'secured': {
      const secured = await SecuredServer.start(folder);
      return { urls: [secured.url], secured, stop: () => secured.stop() };
    }
    case 'cluster':
    case 'sharded': {
      const cluster = await FailingCluster.start(folder, { shards: kind === 'sharded' ? 4 : 1 });
      for (const { namespace, leader_dies_at: count } of cases) {
        if (count !== undefined) void cluster.killLeaderAt(count, namespace);
      }
      return cluster;
    }
    case 'scripted':
    case 'two scripted':
    case 'self-signed': {
      const scripts = new Map<string, Script>();
      const servers = (kind === 'two scripted' ? [1, 2] : [1]).map(
        (node) => new ScriptedServer(scripts, { node, isSecure: kind === 'self-signed' }),
      );
      const urls = await Promise.all(servers.map((server) => server.start()));
      for (const each of cases) scripts.set(each.namespace, new Script(each, urls));
      return { urls, scripts, stop: () => servers.forEach((server) => server.stop()) };
    }
  }
}

async function runOn(stage: Stage, language: Language, run: CasesRun): Promise<string[]> {
  const file = join(run.folder, 'cases.json');
  const sources = run.cases.map((each) => {
    const signer = each.signs === true ? foreignSigner(run.folder) : {};
    const options = { protocol: protocolOf(language), ...each.client, ...signer };
    const client = stage.secured?.optionsOf(options) ?? options;
    const urls = each.wrong_scheme === true ? stage.urls.map(withOtherScheme) : stage.urls;
    const endpoints = urls.map((url) => url + (each.address_suffix ?? ''));
    return { ...forRunner(each), endpoints, client };
  });
  writeFileSync(file, stringifyJson(sources));
  const results = resultsIn(await outputOf(language, [...language.runner, file]));
  return run.cases.flatMap((each) => {
    const seen = stage.scripts?.get(each.namespace)?.seen ?? [];
    const why = faultOf(each, results.get(each.id), seen, language, run);
    return why === undefined ? [] : [`${language.name}, ${each.id}: ${why}`];
  });
}

function withOtherScheme(url: string): string {
  return url.replace(/^https?/, (scheme) => (scheme === 'http' ? 'https' : 'http'));
}

function protocolOf({ overFrames }: Language): string {
  return overFrames === true ? 'frames' : 'http';
}

function faultOf(
  each: Case,
  results: readonly Value[] | undefined,
  seen: readonly ValueObject[],
  language: Language,
  run: CasesRun,
): string | undefined {
  if (results === undefined) return 'the runner exited before this case';
  return (
    wrongResult(each, results) ??
    wrongRequests(each, seen) ??
    wrongProtocol(each, seen, language) ??
    unlikeReference(each, results, language, run)
  );
}

/** Strips the expectations from a case, because runners only report results. */
function forRunner({ id, namespace, steps }: Case): object {
  return { id, namespace, steps: steps.map(({ want: _, ...step }) => step) };
}

function resultsIn(output: string): Map<string, readonly Value[]> {
  const lines = output.split('\n').filter((line) => line.startsWith('{'));
  return new Map(
    lines.map((line) => {
      const { id, results } = parseJson(line) as ValueObject;
      return [id as string, results as readonly Value[]];
    }),
  );
}

function wrongResult({ steps }: Case, results: readonly Value[]): string | undefined {
  for (const [index, step] of steps.entries()) {
    const result = results[index] ?? null;
    const why =
      step.want === undefined ? unexpectedError(result) : difference(step.want, result, 'result');
    if (why !== undefined) return `step ${index + 1} (${step.do}): ${why}`;
  }
  return undefined;
}

function unexpectedError(result: Value): string | undefined {
  const isError = typeof result === 'object' && result !== null && 'error' in result;
  return isError ? `failed with ${show(result)}` : undefined;
}

function wrongRequests({ seen }: Case, requests: readonly ValueObject[]): string | undefined {
  if (seen === undefined) return undefined;
  // The expected wait is a minimum, so cap the measured wait at that value before comparing.
  const capped = requests.map((request, index) => {
    const wanted = Number(seen[index]?.['waited_ms'] ?? 0);
    return { ...request, waited_ms: Math.min(wanted, Number(request['waited_ms'])) };
  });
  return difference(seen, capped, 'requests');
}

/** Checks that the expected protocol was used, because clients fall back to HTTP silently. */
function wrongProtocol(
  each: Case,
  [first]: readonly ValueObject[],
  language: Language,
): string | undefined {
  const wanted = each.refuses_frames === true ? 'http' : protocolOf(language);
  return first === undefined ? undefined : difference(wanted, first['protocol'], 'the protocol');
}

function unlikeReference(
  { id }: Case,
  results: readonly Value[],
  { name }: Language,
  { reference }: CasesRun,
): string | undefined {
  const mine = stable(results);
  const other = reference.get(id);
  if (other === undefined) {
    reference.set(id, { language: name, results: mine });
    return undefined;
  }
  const why = difference(other.results, mine) ?? difference(mine, other.results);
  return why === undefined ? undefined : `unlike ${other.language}, ${why}`;
}
