import { basename, join, resolve } from 'node:path';
import { untilSuccess } from '@themisdb/testing/until';
import { findEvidence } from '../damage/evidence.ts';
import { chooseBit, revertFlip, applyFlip } from '../damage/flip.ts';
import { logOf, type Damage } from '../damage/ledger.ts';
import type { FaultKind, FaultContext } from './kind.ts';
import { randomNode, restart } from './processes.ts';

/**
 * Bit flips while a node is down. The node may refuse to start, in which case it is replaced, or repair
 * itself from its peers. It must never return wrong data, which the check after each round would detect.
 * The bit is restored only if no majority is left to repair from.
 */
export const damageFaults: readonly FaultKind[] = [
  flip('flip-log', 'in a segment of the log', 'SIGKILL', 'log', '.wal'),
  flip('flip-sst', 'in a table of the state', 'SIGTERM', 'state', '.sst'),
];

const damages = new WeakMap<FaultContext, Damage>();
const nodesToReplaceOne = 3;
const lookMs = 60_000;

function flip(
  name: string,
  where: string,
  signal: NodeJS.Signals,
  part: string,
  ending: string,
): FaultKind {
  return {
    name,
    summary: `a bit ${where} of a random node flips while it is down`,
    holdMs: 1000,
    isSupervised: true,
    strike: async (scene) => {
      const victim = chooseVictim(scene);
      scene.victims.add(victim);
      const node = scene.cluster.nodes[victim]!;
      node.signal(signal);
      await node.untilEnd();
      const found = chooseBit(scene.prng, join(node.dataFolder, part), ending);
      if (found === undefined) scene.note(`there is no file *${ending} yet`);
      else {
        damages.set(scene, scene.damage.add(found, node.logPath));
        applyFlip(found);
      }
      node.start();
    },
    heal: async (scene) => {
      const [victim] = scene.victims;
      const damage = damages.get(scene);
      if (damage === undefined) return;
      const isWell = await readAll(scene, victim!);
      damage.evidence = findEvidence(logOf(damage), damage.flip);
      const { path, offset } = damage.flip;
      const noticed = logLineOf(damage) ?? 'not detected; the checks will show whether it mattered';
      scene.note(`bit flipped in ${placeOf(path)} at ${offset}: ${noticed}`);
      if (!isWell) await repair(scene, victim!, damage);
    },
  };
}

/**
 * Picks a random node, unless one still has an undetected flip. Damaging every copy would leave none to
 * repair from.
 */
function chooseVictim(scene: FaultContext): number {
  const { cluster, damage } = scene;
  const latent = cluster.nodes.findIndex(({ logPath }) => damage.isLatentAt(logPath));
  return latent < 0 ? randomNode(scene) : latent;
}

async function repair(scene: FaultContext, victim: number, damage: Damage): Promise<void> {
  const { cluster } = scene;
  const node = cluster.nodes[victim]!;
  if (cluster.isDown(node)) damage.evidence ??= 'refused-unnamed';
  if (cluster.nodes.length < nodesToReplaceOne) {
    await node.kill();
    revertFlip(damage.flip);
    damage.repair = 'turned-back';
    return restart(scene);
  }
  if (!cluster.isDown(node)) throw new Error('the damaged node neither ended nor got ready');
  const start = performance.now();
  const { id, by } = await cluster.replace(victim);
  damage.repair = 'replaced';
  const tookMs = Math.round(performance.now() - start);
  scene.note(`node ${by} took the place of node ${id} within ${tookMs} ms`);
}

/** Shortens a file path for display, as in `node2/000012.sst`. */
function placeOf(path: string): string {
  return `${basename(resolve(path, '../../..'))}/${basename(path)}`;
}

/** Returns the server's log line about the damage. */
function logLineOf(damage: Damage): string | undefined {
  const lines = logOf(damage).split('\n');
  return lines.find((line) => findEvidence(line, damage.flip) !== undefined)?.slice(0, 300);
}

/**
 * Reads all documents on the node once it is ready. Returns false if it is down or does not get that
 * far.
 */
function readAll({ cluster }: FaultContext, victim: number): Promise<boolean> {
  const node = cluster.nodes[victim]!;
  const attempt = async (): Promise<boolean> => {
    if (cluster.isDown(node)) return false;
    await node.untilReady({ timeoutMs: 5000 });
    for (const name of await collectionsAt(node.url)) await scanAt(node.url, name);
    return true;
  };
  // The node may detect the damage now, exit, and repair itself at the next start.
  return untilSuccess(attempt, { pauseMs: 100, timeoutMs: lookMs }).catch(() => false);
}

async function scanAt(url: string, collection: string): Promise<void> {
  const response = await fetch(`${url}/query/aql`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ query: wholeScan(collection) }),
  });
  if (!response.ok) throw new Error(await response.text());
}

/** Returns a query that reads every document of a collection, which a simple count would not do. */
function wholeScan(collection: string): string {
  return `FOR d IN ${collection} FILTER LENGTH(TO_STRING(d)) > 0 COLLECT WITH COUNT INTO n RETURN n`;
}

async function collectionsAt(url: string): Promise<string[]> {
  const response = await fetch(`${url}/collections`);
  const { collections } = (await response.json()) as { collections: { name: string }[] };
  return collections.map(({ name }) => name);
}
