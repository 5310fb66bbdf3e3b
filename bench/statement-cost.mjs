// Measures the share of the server's CPU time that statement statistics add to W1 and W5. Needs Linux and Node 24.
// `node bench/statement-cost.mjs [rounds]` switches them off and on within one process, because two processes differ by
// more than this share. The setting needs a restart, so the switch is inserted while the server's code is loaded.
import { fileURLToPath } from 'node:url';
import { freePorts } from '../packages/testing/dist/server-process.js';
import { bursts, compare, medianOf, start, stop } from './bursts.mjs';

const rounds = Number(process.argv[2] ?? 200);
const preload = `
  import { registerHooks } from 'node:module';
  const call = 'this.#deps.onFinish?.(';
  process.on('SIGWINCH', () => (globalThis.skipsStatistics = false));
  process.on('SIGURG', () => (globalThis.skipsStatistics = true));
  registerHooks({
    load(url, context, next) {
      const loaded = next(url, context);
      if (!url.endsWith('/active-query.js')) return loaded;
      return { ...loaded, source: String(loaded.source).replace(call, 'globalThis.skipsStatistics || ' + call) };
    },
  });`;
const checkout = fileURLToPath(new URL('..', import.meta.url));
const [port] = await freePorts(1);
const build = await start(checkout, port, '', [
  `--import=data:text/javascript,${encodeURIComponent(preload)}`,
]);

async function sideOf(n) {
  build.server.kill(n === 0 ? 'SIGURG' : 'SIGWINCH');
  await build.client.get('docs/k0');
  return build;
}

async function recordedCalls() {
  const response = await fetch(`http://127.0.0.1:${port}/api/admin/statements`);
  return (await response.json()).statements.reduce((sum, { calls }) => sum + calls, 0);
}

try {
  for (const n of [0, 1]) {
    const before = await recordedCalls();
    await bursts.key(await sideOf(n));
    if ((await recordedCalls()) > before !== (n === 1)) throw new Error('the switch has no effect');
  }
  for (const name of ['get', 'key', 'single-key', 'count', 'rows']) {
    const { low, median, high } = medianOf(await compare(bursts[name], rounds, sideOf));
    const interval = `95 % confidence interval ${low.toFixed(3)} to ${high.toFixed(3)}`;
    console.log(`${name.padEnd(14)} with / without: ${median.toFixed(3)} (${interval})`);
  }
} finally {
  await stop(build);
}
