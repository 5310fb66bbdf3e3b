import { committingSteps } from './committing.ts';
import { electionSteps } from './elections.ts';
import { explore, type Exploration } from './explore.ts';
import { brokenPromise } from './invariants.ts';
import { readingSteps } from './reading.ts';
import { settlingSteps } from './settling.ts';
import { initialState, type Model } from './state.ts';

/**
 * Searches every order in which the reads, commits and moves of a scene can happen on its shards. A request may take
 * any time, so one that is lost, or a node that dies, needs no step of its own. `docs/internals/sharding-model.md`
 * says what is promised and what is left out.
 */
export function searchModel(model: Model): Exploration {
  return explore({
    initial: initialState(model.scene),
    steps: (state) => {
      const steps = [...settlingSteps(model, state), ...electionSteps(model, state)];
      for (const id of state.runs.keys())
        steps.push(...readingSteps(model, state, id), ...committingSteps(model, state, id));
      return steps;
    },
    check: (state) => brokenPromise(model, state),
    partsOf: ({ leaders, deposed, runs }) => [...leaders, deposed, ...runs],
  });
}
