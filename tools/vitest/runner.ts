import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { TestRunner, type RunnerTestCase } from 'vitest';
import { serverCrashChannel } from '@themisdb/testing/server-process';

/** Fails a test as soon as a `ServerProcess` crashes. The test might otherwise poll that server until its timeout. */
// eslint-disable-next-line import/no-default-export -- vitest loads the default export.
export default class CrashAwareRunner extends TestRunner {
  async runTask(test: RunnerTestCase): Promise<void> {
    let onCrash!: (error: unknown) => void;
    const crashed = new Promise((_, reject) => (onCrash = reject));
    subscribe(serverCrashChannel, onCrash);
    try {
      await Promise.race([crashed, TestRunner.getTestFn(test)()]);
    } finally {
      unsubscribe(serverCrashChannel, onCrash);
    }
  }
}
