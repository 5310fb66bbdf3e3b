// Each client has a program in `callers/`, which takes the address of the server. For every line
// `PROTOCOL CALL CALLERS SECONDS` of its input, it makes such calls for that long, and prints their number.
import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { familyCpuSeconds } from '../../harness/cpu-time.ts';
import { benchPath } from '../../harness/paths.ts';
import { median } from '../../harness/percentiles.ts';
import { run } from '../../harness/programs.ts';
import { figure } from '../../harness/report.ts';
import { startThemis, type ThemisServer } from '../../harness/themis.ts';
import { ours, type Context, type Result, type Workload } from '../../harness/workload.ts';

const protocols = ['http', 'frames'] as const;
const cases = ['get', 'put', 'sql'].flatMap((call) => [1, 4].map((callers) => ({ call, callers })));

type Command = readonly [string, ...string[]];

const sourceOf = (file: string): string => benchPath(`workloads/cost/callers/${file}`);

/** Each function builds a client, and returns the command that starts its program. */
const builders: Readonly<Record<string, (folder: string) => Promise<Command>>> = {
  async python(folder) {
    await run('python3', '-m', 'venv', folder);
    await run(join(folder, 'bin/pip'), 'install', benchPath('../clients/python'));
    return [join(folder, 'bin/python'), sourceOf('callers.py')];
  },
  async java() {
    const project = benchPath('../clients/java');
    await run('mvn', '--quiet', '--file', project, '-Dmaven.test.skip', 'package');
    const libraries = join(project, 'conformance/target/lib/*');
    // With two processors or fewer, the JDK would start a thread for every HTTP response.
    const pool = '-Djava.util.concurrent.ForkJoinPool.common.parallelism=2';
    return ['java', pool, '-cp', libraries, sourceOf('Callers.java')];
  },
  async rust(folder) {
    const manifest = sourceOf('Cargo.toml');
    await run('cargo', 'build', '--release', '--manifest-path', manifest, '--target-dir', folder);
    return [join(folder, 'release/callers')];
  },
};

export const clientFrames: Workload = {
  name: 'client-frames',
  title: 'the Python, Java and Rust clients over frames against HTTP',
  defaults: { seconds: 1, rounds: 3, warmUp: 5, only: Object.keys(builders) },
  async *run(context) {
    const themis = await startThemis(context);
    try {
      await themis.client.sql(`CREATE TABLE authors (id int PRIMARY KEY, name text);
        INSERT INTO authors SELECT n, 'Author ' || n FROM generate_series(0, 999) n`);
      await themis.client.createCollection({ name: 'notes' });
      for (const [language, build] of Object.entries(builders)) {
        if (!context.only.includes(language)) continue;
        const command = await build(join(context.inputs, 'callers', language));
        yield* compare(language, command, themis, context);
      }
    } finally {
      await themis.stop();
    }
  },
};

/** Microseconds per call. `cpu` is the sum of the client and the server. */
interface Cost {
  readonly elapsed: number;
  readonly cpu: number;
}

async function* compare(
  language: string,
  [program, ...args]: Command,
  themis: ThemisServer,
  { seconds, rounds, warmUp }: Context,
): AsyncIterable<Result> {
  const child = spawn(program, [...args, themis.url], { stdio: ['pipe', 'pipe', 'inherit'] });
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  const cpuSeconds = (): number => familyCpuSeconds(child.pid!) + familyCpuSeconds(themis.pid);
  const measure = async (...order: readonly (string | number)[]): Promise<Cost> => {
    const startMs = performance.now();
    const startCpu = cpuSeconds();
    child.stdin.write(`${order.join(' ')}\n`);
    const line = await lines.next();
    if (line.done === true) throw new Error(`the program for ${language} has ended`);
    const calls = Number(line.value);
    return {
      elapsed: (1e3 * (performance.now() - startMs)) / calls,
      cpu: (1e6 * (cpuSeconds() - startCpu)) / calls,
    };
  };
  try {
    for (const { call, callers } of cases)
      for (const protocol of protocols) await measure(protocol, call, callers, warmUp);
    for (const { call, callers } of cases) {
      const costs = { http: [] as Cost[], frames: [] as Cost[] };
      for (let round = 0; round < rounds; round++)
        for (const protocol of protocols)
          costs[protocol].push(await measure(protocol, call, callers, seconds));
      for (const kind of ['elapsed', 'cpu'] as const) {
        const http = median(costs.http.map((cost) => cost[kind]));
        const frames = median(costs.frames.map((cost) => cost[kind]));
        const what = `${language}, ${call}, ${callers} in flight, ${kind === 'cpu' ? 'CPU' : kind} time of frames against HTTP`;
        yield ours(what, frames / http, 'times', `${figure(frames)} µs against ${figure(http)} µs`);
      }
    }
  } finally {
    child.stdin.end();
  }
}
