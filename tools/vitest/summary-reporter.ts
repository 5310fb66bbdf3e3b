import {
  DefaultReporter,
  type TestCase,
  type TestModule,
  type TestSpecification,
} from 'vitest/node';

const progressMs = 15_000;
const slowestCount = 20;
const errorsPerFile = 3;
const charactersPerError = 3000;

/** Prints progress instead of a line for each passed file, then the slowest files and the reasons for skipped tests. */
export class SummaryReporter extends DefaultReporter {
  #files = 0;
  #filesDone = 0;
  #progressAtMs = 0;

  override onTestRunStart(files: readonly TestSpecification[]): void {
    super.onTestRunStart(files);
    this.#files = files.length;
  }

  protected override printTestModule(file: TestModule): void {
    this.#filesDone++;
    if (!file.ok()) {
      super.printTestModule(file);
      this.#printErrors(file);
    }
    // A terminal already shows live counters.
    if (this.isTTY || performance.now() < this.#progressAtMs) return;
    this.#progressAtMs = performance.now() + progressMs;
    this.log(`${this.#filesDone} of ${this.#files} test files done`);
  }

  override onTestRunEnd(...result: Parameters<DefaultReporter['onTestRunEnd']>): void {
    const [files] = result;
    if (files.length > slowestCount) this.#printSlowest(files);
    super.onTestRunEnd(...result);
    this.#printSkipped(files);
  }

  /** Vitest explains failures only at the end of the run, which may be many minutes away. */
  #printErrors(file: TestModule): void {
    const errors = [
      ...[file, ...file.children.allSuites()].flatMap((suite) => suite.errors()),
      ...[...file.children.allTests('failed')].flatMap((test) => test.result().errors ?? []),
    ];
    for (const { stack, message, diff } of errors.slice(0, errorsPerFile))
      this.log([stack ?? message, diff].join('\n').slice(0, charactersPerError));
  }

  #printSlowest(files: readonly TestModule[]): void {
    this.log('\nSlowest files:');
    for (const file of files.toSorted((a, b) => secondsOf(b) - secondsOf(a)).slice(0, slowestCount))
      this.log(`${secondsOf(file).toFixed(1).padStart(7)} s  ${file.relativeModuleId}`);
  }

  #printSkipped(files: readonly TestModule[]): void {
    const counts = new Map<string, number>();
    for (const test of files.flatMap((file) => [...file.children.allTests('skipped')])) {
      const reason = this.#reasonToSkip(test);
      counts.set(reason, (counts.get(reason) ?? 0) + 1);
    }
    for (const [reason, count] of counts)
      this.log(`${String(count).padStart(5)} skipped: ${reason}`);
  }

  #reasonToSkip(test: TestCase): string {
    const result = test.result();
    if (result.state === 'skipped' && result.note !== undefined) return result.note;
    const { requirement } = test.meta();
    if (requirement !== undefined) return `needs ${requirement}`;
    if (this.ctx.config.testNamePattern !== undefined) return 'the name does not match';
    return `see ${test.module.relativeModuleId}`;
  }
}

function secondsOf(file: TestModule): number {
  const { collectDuration, duration } = file.diagnostic();
  return (collectDuration + duration) / 1000;
}
