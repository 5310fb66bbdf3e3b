import { isThemisError, type Prng } from '@themisdb/base';
import type { World } from './world.ts';

/**
 * Moves a token range between shards under load. The move may fail or be abandoned at any step, and
 * completed parts are not rolled back.
 */
export async function moveRange(world: World, prng: Prng): Promise<void> {
  // Sometimes run two movers, because a deposed manager may still be moving a range when its successor
  // starts.
  const movers = prng.chance(0.4) ? 2 : 1;
  await Promise.all(Array.from({ length: movers }, () => moveOne(world, prng)));
}

async function moveOne(world: World, prng: Prng): Promise<void> {
  const { store } = prng.pick([...world.nodes.values()]).service ?? {};
  if (store === undefined || world.shards.length === 1) return;
  const [from, to] = prng.shuffle([...world.shards]) as [number, number];
  const [a, b] = [prng.u32(), prng.u32()].sort((x, y) => x - y) as [number, number];
  const range = { start: BigInt(a) << 32n, end: (BigInt(b) + 1n) << 32n };
  const steps = prng.chance(0.3) ? prng.between(1, 3) : Infinity;
  let isOver = false;
  const moving = (async (): Promise<void> => {
    let taken = 0;
    for await (const _ of store.moves.moveRange({ from, to, range })) {
      world.marks.hit('a range moved');
      if (isOver || ++taken >= steps) return;
    }
  })().catch((error: unknown) => {
    if (!isThemisError(error))
      world.violations.report('moves end in known ways', String((error as Error).stack));
  });
  // The move never settles if its node dies.
  await Promise.race([moving, world.sleep(5000)]);
  isOver = true;
}
