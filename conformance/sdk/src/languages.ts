import { spawnSync } from 'node:child_process';
import { delimiter } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { Case } from './cases.ts';

export const root: string = fileURLToPath(new URL('../../..', import.meta.url));

/** A program and its arguments. */
export type Command = readonly [string, ...string[]];

export interface Language {
  readonly name: string;
  /** The working directory of the commands, relative to the repository root. */
  readonly folder: string;
  /** Commands that detect the toolchain, each with a description of the requirement. */
  readonly needs: readonly (readonly [Command, string])[];
  /**
   * Builds the client as a package, installs it into an empty project, and runs the tests that only this
   * language has. `THEMIS_URL` is the address of a server.
   */
  readonly checks: readonly Command[];
  readonly overFrames?: boolean;
  /** The server types that this runtime cannot connect to. Their cases are skipped. */
  readonly cannotReach?: readonly Case['server'][];
  /**
   * Runs all examples against the server at `THEMIS_URL`. Their output must be the same in every
   * language.
   */
  readonly examples?: Command;
  /** Runs the cases in the file that is appended as the last argument. */
  readonly runner: Command;
}

const tour = '../../examples/dist/client-tour/main.js';

const founding = '../../conformance/specification';

/** The optimising compiler takes more time than it saves in so short a run. */
const java = ['java', '-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC'] as const;

const overHttp: readonly Language[] = [
  {
    name: 'typescript',
    folder: 'conformance/sdk',
    needs: [],
    // Most TypeScript client tests run as part of `npm test`.
    checks: [
      [process.execPath, 'dist/typescript-checks.js'],
      [process.execPath, 'dist/node-postgres-checks.js'],
    ],
    examples: [process.execPath, tour],
    runner: [process.execPath, 'dist/typescript-runner.js'],
  },
  {
    name: 'typescript on bun',
    folder: 'conformance/sdk',
    needs: [[['bun', '--version'], 'Bun']],
    checks: [],
    // Bun's fetch does not accept the client's certificates.
    cannotReach: ['secured'],
    examples: ['bun', tour],
    runner: ['bun', 'dist/typescript-runner.js'],
  },
  {
    name: 'typescript on deno',
    folder: 'conformance/sdk',
    needs: [[['deno', '--version'], 'Deno']],
    checks: [],
    examples: ['deno', 'run', '--allow-all', '--no-lock', tour],
    runner: ['deno', 'run', '--allow-all', '--no-lock', 'dist/typescript-runner.js'],
  },
  {
    name: 'typescript in chromium',
    folder: 'conformance/sdk',
    needs: [[[process.env['CHROMIUM'] ?? 'chromium', '--version'], 'Chromium']],
    checks: [],
    // A web page can only connect to its own origin.
    cannotReach: [
      'scripted',
      'two scripted',
      'self-signed',
      'unreachable',
      'not http',
      'lossy',
      'cluster',
      'sharded',
      'secured',
    ],
    runner: [process.execPath, 'dist/browser-runner.js'],
  },
  {
    name: 'python',
    folder: 'clients/python',
    needs: [
      [
        ['python3', '-c', 'import ensurepip, sys, venv; sys.exit(sys.version_info < (3, 15))'],
        'Python 3.15 or newer with venv',
      ],
    ],
    checks: [
      ['python3', 'tools/check.py'],
      ['.check/venv/bin/python', `${founding}/founding.py`],
    ],
    examples: ['.check/venv/bin/python', 'examples'],
    runner: ['.check/venv/bin/python', 'tests/conformance.py'],
  },
  {
    name: 'java',
    folder: 'clients/java',
    needs: [
      [['javac', '--release', '25', '--version'], 'a JDK of version 25 or newer'],
      [['mvn', '--version'], 'Maven 3.10 or newer'],
    ],
    checks: [
      ['mvn', '--batch-mode', '--quiet', 'install'],
      ['mvn', '--batch-mode', '--quiet', '--file', 'examples/pom.xml', 'package'],
      [...java, '-cp', 'examples/target/lib/*', `${founding}/Founding.java`],
    ],
    examples: [
      ...java,
      '-cp',
      ['examples/target/classes', 'examples/target/lib/*'].join(delimiter),
      'org.themisdb.examples.Main',
    ],
    runner: [
      ...java,
      '-cp',
      ['conformance/target/classes', 'conformance/target/lib/*'].join(delimiter),
      'org.themisdb.conformance.Main',
    ],
  },
  {
    name: 'rust',
    folder: 'clients/rust',
    needs: [[['cargo', '--version'], 'Rust 1.100 or newer']],
    checks: [['sh', 'tools/check.sh']],
    examples: ['target/debug/themisdb-examples'],
    runner: ['target/debug/themisdb-conformance'],
  },
];

const speakFrames = ['typescript', 'python', 'java', 'rust'];

/**
 * Clients that support the frame protocol run the cases a second time, reusing the first run's
 * build.
 */
export const languages: readonly Language[] = overHttp.flatMap((language) => {
  if (!speakFrames.includes(language.name)) return [language];
  const { name, folder, needs, runner } = language;
  return [
    language,
    { name: `${name} over frames`, folder, needs, runner, checks: [], overFrames: true },
  ];
});

/** Returns the first missing toolchain requirement, if any. */
export function missingTool({ needs }: Language): string | undefined {
  return needs.find(
    ([[program, ...args]]) => spawnSync(program, args, { stdio: 'ignore' }).status !== 0,
  )?.[1];
}
