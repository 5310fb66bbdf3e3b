import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { commandPath } from '@themisdb/testing/server-process';
import { describeMachine } from './harness/machine.ts';
import { commandFor, parseCommandLine, usage, type CommandLine } from './harness/options.ts';
import { writePage } from './harness/page.ts';
import { lineOf } from './harness/report.ts';
import { compareBuilds, Runner } from './harness/runner.ts';
import { save } from './harness/stored.ts';
import type { Result } from './harness/workload.ts';
import { shortRun, workloads } from './workloads/index.ts';

function readCommandLine(): CommandLine {
  const line = parseCommandLine(process.argv.slice(2));
  for (const name of line.names) {
    const workload = workloads.get(name);
    if (workload === undefined) throw new Error(`there is no workload "${name}"; --list shows all`);
    if (line.against !== undefined && 'isInProcess' in workload)
      throw new Error(
        `${name} starts no server, so run it in each checkout instead of using --against`,
      );
  }
  if (line.save && (line.against !== undefined || line.names.length === 0))
    throw new Error('--save needs the names of workloads, and excludes --against');
  if (line.against !== undefined && !existsSync(commandIn(line.against)))
    throw new Error(`${commandIn(line.against)} is missing; run "npm run build" in that checkout`);
  return line.names.length > 0 ? line : { ...shortRun, ...line, names: shortRun.names };
}

function commandIn(checkout: string): string {
  return resolve(checkout, 'packages/cli/dist/bin/themis.js');
}

/** Results go to standard output, and everything else to standard error. */
async function measure(line: CommandLine): Promise<void> {
  const machine = await describeMachine();
  console.error(machine);
  const { against, pairs = 3 } = line;
  const given = against === undefined ? line : { ...line, noPostgres: true };
  const runner = new Runner(commandPath, given);
  const other = against === undefined ? undefined : new Runner(commandIn(against), given);
  try {
    for (const name of line.names) {
      const workload = workloads.get(name)!;
      const command = commandFor(name, line);
      console.error(`\n${command}: ${workload.title}`);
      const results: Result[] = [];
      const arriving = other
        ? compareBuilds(workload, [runner, other], pairs)
        : runner.run(workload);
      for await (const result of arriving) {
        console.log(
          line.json ? JSON.stringify({ workload: name, ...result }) : lineOf(result, results),
        );
        results.push(result);
      }
      if (!line.save) continue;
      await save(name, { command, machine, results });
      writePage();
    }
  } finally {
    await Promise.all([runner.clear(), other?.clear()]);
  }
}

let line: CommandLine;
try {
  line = readCommandLine();
} catch (error) {
  console.error(`${(error as Error).message}\n\n${usage}`);
  process.exit(2);
}
if (line.help) console.log(usage);
else if (line.page) writePage();
else if (line.list)
  for (const { name, title } of workloads.values()) console.log(name.padEnd(18), title);
else await measure(line);
