// Makes the buttons below the examples of the documentation work. tools/docs-site adds the buttons, and this script, to the pages.
import { EngineClient } from '../engine/engine-client.ts';
import type { Outcome, Script } from '../engine/messages.ts';
import { outcomeAsText } from './as-text.ts';

const running = new WeakMap<Element, EngineClient>();

// The site replaces its content without loading a page, so the buttons have no listeners of their own.
addEventListener('click', ({ target }) => {
  if (!(target instanceof HTMLButtonElement) || !target.matches('.run-example button')) return;
  const engine = running.get(target);
  if (engine === undefined) void runExample(target);
  else {
    running.delete(target);
    engine.close();
  }
});

async function runExample(button: HTMLButtonElement): Promise<void> {
  const output = button.nextElementSibling!;
  const label = button.textContent;
  const engine = new EngineClient();
  running.set(button, engine);
  button.textContent = 'Stop';
  output.textContent = 'Running …';
  const outcome = await runLast(engine, JSON.parse(button.dataset['scripts']!) as Script[]);
  engine.close();
  const wasStopped = !running.delete(button);
  button.textContent = label;
  output.textContent = wasStopped ? 'Stopped.' : outcomeAsText(outcome) || 'No rows.';
}

/** An example builds on the earlier ones of its page, which may fail on purpose. */
async function runLast(engine: EngineClient, scripts: readonly Script[]): Promise<Outcome> {
  for (const script of scripts.slice(0, -1)) await engine.run(script);
  return await engine.run(scripts.at(-1)!);
}
