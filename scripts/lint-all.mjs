// `npm run lint:all [-- CHECK …] [--skip CHECK] [--write] [--strict]`: checks formatting and runs the
// linters of all languages. `--write` reformats files instead of checking their format. A check whose
// toolchain is missing is skipped, or fails with `--strict`. Linters are installed on first use.
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { lintScripts } from './lib/lint-scripts.mjs';
import { checkNode, install } from './lib/prepare.mjs';
import {
  condaProgram,
  isAvailable,
  ruff,
  runIn,
  sourceFiles,
  toolsFolder,
  venvPython,
} from './lib/tools.mjs';

const javaFormatVersion = '2.0.0';
const actionlintVersion = '1.7.12';

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    skip: { type: 'string', multiple: true, default: [] },
    write: { type: 'boolean', default: false },
    strict: { type: 'boolean', default: false },
  },
});
const checkFlag = values.write ? [] : ['--check'];

function lintPython() {
  const folder = 'clients/python';
  if (values.write) ruff(folder, 'check', '-q', '--fix', '--select', 'I');
  ruff(folder, 'format', '--quiet', ...checkFlag);
  runIn(folder, venvPython, 'tools/make_sync.py', ...checkFlag);
  ruff(folder, 'check', '--quiet');
}

function lintRust() {
  const folder = 'clients/rust';
  runIn(folder, 'cargo', 'fmt', '--all', ...checkFlag);
  runIn(folder, 'rustfmt', '--edition', '2024', ...checkFlag, 'examples/src/main.rs');
  const everything = ['--workspace', '--all-targets', '--all-features'];
  runIn(folder, 'cargo', 'clippy', '--quiet', ...everything, '--', '--deny', 'warnings');
}

function lintJava() {
  const maven = (...args) => runIn('clients/java', 'mvn', '--batch-mode', '--quiet', ...args);
  const jar = join(toolsFolder, `google-java-format-${javaFormatVersion}-all-deps.jar`);
  if (!existsSync(jar)) {
    maven(
      '--non-recursive',
      'dependency:copy',
      `-Dartifact=com.google.googlejavaformat:google-java-format:${javaFormatVersion}:jar:all-deps`,
      `-DoutputDirectory=${toolsFolder}`,
    );
  }
  // ErrorCode.java is generated.
  const files = sourceFiles('clients/java/*.java').filter(
    (file) => !file.endsWith('/ErrorCode.java'),
  );
  const mode = values.write ? ['--replace'] : ['--dry-run', '--set-exit-if-changed'];
  runIn(
    '.',
    'java',
    '-XX:TieredStopAtLevel=1',
    '-jar',
    jar,
    '--skip-reflowing-long-strings',
    ...mode,
    ...files,
  );
  // The compiler is the linter: pom.xml enables -Xlint and -Werror.
  maven('--projects', 'themisdb', 'compile');
}

const hasProgram = (name) => [name, 'micromamba'].some((tool) => isAvailable(tool, '--version'));
const hasPython = () => isAvailable('python3', '-c', 'import ensurepip');

const checks = {
  prettier: { run: () => runIn('.', 'npm', 'run', '-s', values.write ? 'format' : 'format:check') },
  types: {
    run() {
      // The build checks the sources, and writes the declarations that the tests import.
      runIn('.', 'npx', 'tsc', '-b');
      runIn('.', 'npx', 'tsc', '-p', 'tsconfig.tests.json');
    },
  },
  oxlint: { run: () => runIn('.', 'npm', 'run', '-s', 'lint') },
  knip: { run: () => runIn('.', 'npx', 'knip', '--no-progress', '--no-config-hints') },
  python: {
    needs: ['Python with venv', hasPython],
    run: lintPython,
  },
  rust: {
    needs: ['Rust with clippy', () => isAvailable('cargo', 'clippy', '--version')],
    run: lintRust,
  },
  java: { needs: ['a JDK and Maven', () => isAvailable('mvn', '--version')], run: lintJava },
  scripts: {
    needs: [
      'Python with venv, and shellcheck or micromamba',
      () => hasPython() && hasProgram('shellcheck'),
    ],
    run: lintScripts,
  },
  workflows: {
    needs: ['actionlint or micromamba', () => hasProgram('actionlint')],
    run: () => runIn('.', condaProgram('actionlint', actionlintVersion)),
  },
};

const names = Object.keys(checks);
const unknown = [...positionals, ...values.skip].find((name) => !names.includes(name));
if (unknown !== undefined) {
  console.error(`Unknown check "${unknown}". The checks are: ${names.join(', ')}.`);
  process.exit(2);
}

checkNode();
install();
for (const name of positionals.length > 0 ? positionals : names) {
  if (values.skip.includes(name)) continue;
  const { needs: [toolchain, isInstalled] = [], run } = checks[name];
  const startMs = performance.now();
  try {
    if (isInstalled?.() === false) {
      if (values.strict) throw new Error(`requires ${toolchain}`);
      console.log(`${name}: skipped (requires ${toolchain})`);
      continue;
    }
    run();
    console.log(`${name}: ok (${Math.round((performance.now() - startMs) / 1000)} s)`);
  } catch (error) {
    console.error(`${name}: ${error.message}`);
    process.exitCode = 1;
  }
}
if (process.exitCode === 1) console.error('To fix formatting, run: npm run lint:all -- --write');
